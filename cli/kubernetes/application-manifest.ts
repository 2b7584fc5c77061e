/** Builds the Kubernetes objects that connect an application to a cluster. */
import { caBundleField, caCopyAnnotation } from '../../platform/ca-conventions.js';

export interface ApplicationManifestInput {
  cluster: {
    namespace: string;
    name: string;
    usesTls: boolean;
    /** Whether the cluster publishes a CA certificate. A publicly trusted issuer has none. */
    hasCa: boolean;
    operatorServiceAccount: string;
  };
  application: {
    namespace: string;
    serviceAccount: string;
    deployment: string;
    /** Whether to include the Namespace. An existing one is omitted, so that `kubectl delete` spares it. */
    createsNamespace: boolean;
    /** Whether to include the ServiceAccount. Applying it would remove the settings of an existing one. */
    createsServiceAccount: boolean;
  };
  /** The key prefixes to grant. There is at least one. */
  prefixes: readonly string[];
  isReadOnly: boolean;
  /** The Kvorum image, which the placeholder container runs. */
  image: { name: string; pullPolicy: string; pullSecrets: readonly { name: string }[] };
}

/** The label that identifies the objects of this manifest. */
export const generatedLabel = { name: 'app.kubernetes.io/managed-by', value: 'kubectl-kvorum' };

/** The command of the placeholder container. A Deployment with another command runs a real application. */
export const placeholderCommand = ['sh', '-c', 'trap exit TERM; sleep infinity & wait'];

const credentialsDirectory = '/etc/kvorum';
const rbacGroup = 'rbac.authorization.k8s.io';

/** Returns the objects in the order in which they should be applied. */
export function applicationManifest(input: ApplicationManifestInput): object[] {
  const { cluster, application } = input;
  const { namespace, serviceAccount } = application;
  const needsCopy = cluster.hasCa && namespace !== cluster.namespace;
  // Each pair of application and cluster has its own copy. Clusters in different namespaces can share a name.
  const ca = `${cluster.name}-ca${needsCopy ? `.${cluster.namespace}.${serviceAccount}` : ''}`;
  const account = {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: metadataOf(namespace, serviceAccount),
  };
  const namespaceObject = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } };
  return [
    ...(application.createsNamespace ? [namespaceObject] : []),
    ...(application.createsServiceAccount ? [account] : []),
    ...(needsCopy ? caCopy(input, ca) : []),
    access(input, needsCopy ? { annotations: { [caCopyAnnotation]: `${namespace}/${ca}` } } : {}),
    deployment(input, ca),
  ];
}

function metadataOf(namespace: string, name: string) {
  return { name, namespace, labels: { [generatedLabel.name]: generatedLabel.value } };
}

/**
 * Returns the ConfigMap for the CA certificates, and the operator's permission to update it. The ConfigMap is
 * empty, so that applying a saved manifest never reverts a CA rotation.
 */
function caCopy({ cluster, application }: ApplicationManifestInput, name: string): object[] {
  const metadata = metadataOf(application.namespace, name);
  const rule = {
    apiGroups: [''],
    resources: ['configmaps'],
    resourceNames: [name],
    verbs: ['get', 'update'],
  };
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata },
    { apiVersion: `${rbacGroup}/v1`, kind: 'Role', metadata, rules: [rule] },
    {
      apiVersion: `${rbacGroup}/v1`,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup: rbacGroup, kind: 'Role', name },
      subjects: [
        { kind: 'ServiceAccount', name: cluster.operatorServiceAccount, namespace: cluster.namespace },
      ],
    },
  ];
}

function access(input: ApplicationManifestInput, extraMetadata: object): object {
  const { cluster, prefixes, isReadOnly } = input;
  const { namespace, serviceAccount: name } = input.application;
  const verbs = isReadOnly ? ['read'] : ['read', 'write', 'delete'];
  return {
    apiVersion: 'kvorum.dev/v1alpha1',
    kind: 'KvorumAccess',
    metadata: { ...metadataOf(cluster.namespace, `${cluster.name}.${namespace}.${name}`), ...extraMetadata },
    spec: {
      cluster: cluster.name,
      subjects: [{ serviceAccount: { namespace, name } }],
      rules: [{ keys: prefixes.map((prefix) => `${prefix}*`), verbs }],
    },
  };
}

function deployment(input: ApplicationManifestInput, ca: string): object {
  const { cluster, application, image } = input;
  // With a common label such as `app`, an existing Service could send requests to the placeholder.
  const labels = { 'kvorum.dev/application': application.deployment };
  const token = { serviceAccountToken: { audience: 'kvorum', expirationSeconds: 600, path: 'token' } };
  // With `items`, the pod does not start before the operator has filled the ConfigMap.
  const bundle = { configMap: { name: ca, items: [{ key: caBundleField, path: caBundleField }] } };
  const spec = {
    serviceAccountName: application.serviceAccount,
    ...(image.pullSecrets.length === 0 ? {} : { imagePullSecrets: image.pullSecrets }),
    containers: [container(input)],
    volumes: [{ name: 'kvorum', projected: { sources: cluster.hasCa ? [token, bundle] : [token] } }],
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: metadataOf(application.namespace, application.deployment),
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** Returns a placeholder for the application. It becomes ready once it has read from the cluster. */
function container({ cluster, image, prefixes }: ApplicationManifestInput): object {
  const url = `${cluster.usesTls ? 'https' : 'http'}://${cluster.name}.${cluster.namespace}.svc`;
  const check = ['kvorum', 'ls', '--timeout', '5s', '--', `${prefixes[0] ?? ''}connection-check/`];
  return {
    name: 'app',
    image: image.name,
    imagePullPolicy: image.pullPolicy,
    command: placeholderCommand,
    env: [
      { name: 'KVORUM_URL', value: url },
      { name: 'KVORUM_TOKEN_FILE', value: `${credentialsDirectory}/token` },
      ...(cluster.hasCa ? [{ name: 'KVORUM_CA', value: `${credentialsDirectory}/${caBundleField}` }] : []),
    ],
    volumeMounts: [{ name: 'kvorum', mountPath: credentialsDirectory, readOnly: true }],
    startupProbe: { exec: { command: check }, periodSeconds: 2, timeoutSeconds: 30, failureThreshold: 150 },
    resources: { requests: { cpu: '10m', memory: '64Mi' }, limits: { cpu: '1', memory: '256Mi' } },
    securityContext: {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    },
  };
}
