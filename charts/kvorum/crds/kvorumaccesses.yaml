# Generated from operator/kubernetes/schemas by `npm run generate`. Do not edit.
# Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumaccesses.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '4'
    kvorum.dev/schema-digest: 8a68829e438a87d4
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumAccess
    plural: kvorumaccesses
    shortNames:
      - kva
    listKind: KvorumAccessList
    singular: kvorumaccess
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.cluster
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Enforced by
          type: string
          jsonPath: .status.enforcedBy
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumAccess, schema revision 4
          type: object
          description: Grants permissions in a KvorumCluster of the same namespace. Permissions are additive; there are no deny
            rules.
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              properties:
                cluster:
                  type: string
                  description: Name of the KvorumCluster in the same namespace.
                  minLength: 1
                  maxLength: 40
                subjects:
                  type: array
                  description: The clients that the rules apply to. Each sets exactly one field. An empty list grants nothing.
                  items:
                    type: object
                    properties:
                      tokenSha256:
                        type: string
                        description: SHA-256 hash of a static token. `kvorum token new` generates a token and its hash.
                        pattern: ^[0-9A-Fa-f]{64}$
                      serviceAccount:
                        type: object
                        description: A ServiceAccount token with the audience kvorum. '*' matches any namespace or name.
                        properties:
                          namespace:
                            type: string
                            description: Namespace of the ServiceAccount, or '*' for any.
                            pattern: ^(\*|[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)$
                          name:
                            type: string
                            description: Name of the ServiceAccount, or '*' for any.
                            pattern: ^(\*|[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?)$
                        required:
                          - namespace
                          - name
                      oidc:
                        type: object
                        description: A token of an OpenID Connect issuer.
                        properties:
                          issuer:
                            type: string
                            description: URL of the issuer. It must equal the token's iss claim.
                            pattern: ^https://[!-~]{1,500}$
                          audience:
                            type: string
                            description: The required token audience. Defaults to kvorum.
                            pattern: ^[ -~]{1,253}$
                          claim:
                            type: string
                            description: Name of the claim to match.
                            pattern: ^[ -~]{1,253}$
                          value:
                            type: string
                            description: The value that the claim must equal or, if it is a list, contain.
                            pattern: ^[ -~]{1,253}$
                        required:
                          - issuer
                          - claim
                          - value
                    minProperties: 1
                    maxProperties: 1
                  maxItems: 256
                rules:
                  type: array
                  description: The permissions that each subject is granted.
                  items:
                    type: object
                    properties:
                      keys:
                        type: array
                        description: Exact keys, or prefixes followed by '*'. {namespace} is replaced by the namespace of the calling
                          ServiceAccount, and must not be followed by a lowercase letter, a digit, '-' or '*'.
                        items:
                          type: string
                          maxLength: 1024
                          pattern: ^([^*]+\*?|\*)$
                        maxItems: 256
                      verbs:
                        type: array
                        description: read, write and delete apply to keys. view grants access to the cluster status, not to keys.
                        items:
                          type: string
                          enum:
                            - read
                            - write
                            - delete
                            - view
                        maxItems: 4
                    required:
                      - verbs
                    x-kubernetes-validations:
                      - rule: has(self.keys) || self.verbs.all(verb, verb == 'view')
                        message: keys is required unless the only verb is view; ['*'] selects all keys
                  maxItems: 256
                limits:
                  type: object
                  description: Rate limits per subject, in total across all workers. If several objects limit a subject, the lowest limit
                    applies.
                  properties:
                    requestsPerSecond:
                      description: Maximum number of requests per second, such as 200.
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^([0-9]{1,15})([kMG]|[KMG]i)?$
                      minimum: 1
                    bytesPerSecond:
                      description: Maximum number of bytes per second, such as 50Mi.
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^([0-9]{1,15})([kMG]|[KMG]i)?$
                      minimum: 1
              required:
                - cluster
                - subjects
                - rules
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                  description: The metadata.generation that this status reflects.
                  format: int64
                  minimum: 0
                enforcedBy:
                  type: string
                  description: Workers that enforce this object, out of all workers.
                conditions:
                  type: array
                  description: Standard Kubernetes status conditions.
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        description: The aspect of the object that the condition describes, such as Ready.
                      status:
                        type: string
                        description: Whether the condition is met.
                        enum:
                          - 'True'
                          - 'False'
                          - Unknown
                      reason:
                        type: string
                        description: The cause of the status, as one CamelCase word.
                      message:
                        type: string
                        description: Human-readable details.
                      observedGeneration:
                        type: integer
                        description: The metadata.generation that this status reflects.
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        type: string
                        description: When the status last changed.
                        format: date-time
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
              default:
                conditions:
                  - type: Ready
                    status: Unknown
                    reason: Pending
                    message: No operator has processed this object. Check that spec.cluster names a running KvorumCluster in the same
                      namespace.
                    lastTransitionTime: '1970-01-01T00:00:00Z'
