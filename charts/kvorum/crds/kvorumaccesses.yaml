# The KvorumAccess CRD. Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
# After editing it, run `npm run generate` to update the revision and the digest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumaccesses.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '1'
    kvorum.dev/schema-digest: 'f807c32a4d3af16e'
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumAccess
    listKind: KvorumAccessList
    plural: kvorumaccesses
    singular: kvorumaccess
    shortNames: [kva]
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
          description: Workers that go by it, of those that are there
          jsonPath: .status.enforcedBy
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumAccess, schema revision 1
          type: object
          description: >-
            Who may do what in a Kvorum cluster of the same namespace. Objects only allow, and what they allow to somebody adds up.
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [cluster, subjects, rules]
              properties:
                cluster:
                  type: string
                  minLength: 1
                  maxLength: 40
                  description: Name of the KvorumCluster.
                subjects:
                  type: array
                  maxItems: 256
                  description: The clients that the rules apply to, each with one of these fields. An empty list grants nothing.
                  items:
                    type: object
                    minProperties: 1
                    maxProperties: 1
                    properties:
                      serviceAccount:
                        type: object
                        description: A pod with a token of this ServiceAccount for the audience kvorum. '*' stands for any.
                        required: [namespace, name]
                        properties:
                          namespace:
                            type: string
                            maxLength: 63
                            pattern: ^(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                          name:
                            type: string
                            maxLength: 253
                            pattern: ^(\*|[a-z0-9]([-.a-z0-9]*[a-z0-9])?)$
                      tokenSha256:
                        type: string
                        pattern: ^[0-9A-Fa-f]{64}$
                        description: Whoever has the token with this hash; `kvorum token new` makes both.
                      oidc:
                        type: object
                        description: A person or a job with a token of an issuer of OpenID Connect.
                        required: [issuer, claim, value]
                        properties:
                          issuer:
                            type: string
                            maxLength: 500
                            pattern: ^https://[!-~]+$
                          audience:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: For whom the token is made; kvorum if nothing is given.
                          claim:
                            type: string
                            minLength: 1
                            maxLength: 253
                          value:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: What stands in the claim, or is among its values.
                rules:
                  type: array
                  maxItems: 256
                  description: What each of them may do.
                  items:
                    type: object
                    required: [verbs]
                    x-kubernetes-validations:
                      - rule: has(self.keys) || self.verbs.all(verb, verb == 'view')
                        message: "keys are missing: ['*'] stands for all"
                    properties:
                      keys:
                        type: array
                        maxItems: 256
                        description: >-
                          Keys, or with '*' at the end all that begin so. {namespace} stands for the namespace of the ServiceAccount
                          that asks, and must not be followed by a lowercase letter, a digit, '-' or '*'.
                        items:
                          type: string
                          maxLength: 1024
                          pattern: ^([^*]+\*?|\*)$
                      verbs:
                        type: array
                        maxItems: 4
                        items:
                          type: string
                          enum: [read, write, delete, view]
                limits:
                  type: object
                  description: >-
                    What each subject may ask for in a second, of all workers together, of which each gives its share. Where several
                    objects limit somebody, the strictest counts.
                  properties:
                    requestsPerSecond:
                      type: integer
                      format: int64
                      minimum: 1
                    bytesPerSecond:
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^[0-9]+([kMG]|[KMG]i)?$
                      maxLength: 20
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                enforcedBy:
                  type: string
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                        enum: ['True', 'False', Unknown]
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                        format: int64
                      lastTransitionTime:
                        type: string
                        format: date-time
