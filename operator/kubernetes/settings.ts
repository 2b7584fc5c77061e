/**
 * The operator's Kubernetes-only settings, and the requirements for deploying it.
 *
 * Operator container:
 *   command                node dist/operator/main.js, in the directory that contains dist/
 *   KVORUM_MODE            kubernetes
 *   KVORUM_CLUSTER         name of the KvorumCluster to manage
 *   KVORUM_NAMESPACE       fieldRef metadata.namespace
 *   KVORUM_POD_NAME        fieldRef metadata.name: the holder identity in the Lease
 *   KVORUM_WORKER_IMAGE    default for spec.image; the operator's own image
 *   KVORUM_HOST            :: (all addresses, including IPv4)
 *   KVORUM_PORT            8080: probes and /metrics
 *   KVORUM_LOG_FORMAT      json
 * The root file system may be read-only; the operator writes no files.
 *
 * Main RBAC permissions in its namespace (charts/kvorum/templates/operator-role.yaml has the full list):
 *   kvorum.dev                kvorumclusters                      get list watch
 *   kvorum.dev                kvorumclusters/status               patch
 *   kvorum.dev                kvorumaccesses                      get list watch
 *   kvorum.dev                kvorumaccesses/status               patch
 *   apps                      statefulsets                        get list watch create patch
 *   ''                        pods                                get list watch patch delete
 *   ''                        pods/status                         patch (optional)
 *   ''                        services                            get create patch
 *   ''                        configmaps                          get create update
 *   ''                        persistentvolumeclaims              get list watch patch delete
 *   policy                    poddisruptionbudgets                get list watch create patch delete
 *   coordination.k8s.io       leases                              get create update
 *   events.k8s.io             events                              list create
 *   ''                        secrets                             create; get on <name>-cluster-key
 *   ''                        secrets                             get update on <name>-tls[-authority]
 *   cert-manager.io           certificates                        get create patch, if an issuer is set
 * Optional cluster-wide permissions (without one, the operator logs a warning once and continues):
 *   ''                        nodes                               get list watch
 *   apiextensions.k8s.io      customresourcedefinitions           get list watch create patch on its CRDs
 *   /openid/v1/jwks, /.well-known/openid-configuration            get; usually granted to ServiceAccounts
 *
 * Worker container, as created by the operator (ports: `http` 8080 for clients, `peer` 7400 for peers, `ops`
 * 8082 for probes and metrics):
 *   command                node, with `workerNodeOptions`, dist/node/main.js
 *   KVORUM_ID              fieldRef metadata.name
 *   KVORUM_CLUSTER_ID      <namespace>/<name of the KvorumCluster>: stable across reinstallations
 *   KVORUM_DATA_DIR        /data (the volume)
 *   KVORUM_HOST            :: (all addresses, including IPv4)
 *   KVORUM_PORT            8080
 *   KVORUM_PEER_PORT       7400
 *   KVORUM_OPS_PORT        8082
 *   KVORUM_LOOPBACK_PORT   8081
 *   KVORUM_LOG_FORMAT      json
 *   KVORUM_SHUTDOWN_DELAY  5s
 *   KVORUM_WAIT_FOR_ACCESS_POLICY
 *                          true: the operator supplies the access policy
 * The memory limit and the heartbeat and transfer settings come from the spec.
 */
import { durationSetting, integerSetting, stringSetting } from '../../platform/configuration/setting.js';
import { podLoopbackPort } from '../../core/address.js';

const group = 'Kubernetes:';
const objectName = /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/;

export const kubernetesSettings = {
  cluster: stringSetting({
    description: 'name of the KvorumCluster to manage (required)',
    placeholder: 'NAME',
    default: null,
    pattern: objectName,
    expected: 'the name of a Kubernetes object',
    group,
  }),
  namespace: stringSetting({
    description: 'namespace of the KvorumCluster (default: that of the pod, or of the kubeconfig context)',
    placeholder: 'NAME',
    default: null,
    pattern: objectName,
    expected: 'the name of a namespace',
    group,
  }),
  podName: stringSetting({
    description: 'identity of this process in leader election (default: host name and process ID)',
    placeholder: 'NAME',
    default: null,
    group,
  }),
  loopbackPort: integerSetting({
    description: 'port on 127.0.0.1 for the status page and the status API; 0 disables it',
    default: podLoopbackPort,
    range: { min: 0, max: 65_535 },
    group,
  }),
  workerImage: stringSetting({
    description: 'container image of the workers if the KvorumCluster has no spec.image',
    placeholder: 'IMAGE',
    default: null,
    group,
  }),
  crdFile: stringSetting({
    description:
      'file with the KvorumCluster CRD; outdated CRDs are updated from its directory; none disables CRD updates',
    placeholder: 'FILE',
    default: 'charts/kvorum/crds/kvorumclusters.yaml',
    group,
  }),
  leaderElectLeaseDurationMs: durationSetting({
    description: 'time after the last Lease renewal at which a standby operator takes over',
    defaultMs: 6_000,
    range: { min: 1_000, max: 60_000 },
    group,
  }),
  leaderElectRetryPeriodMs: durationSetting({
    description: 'interval at which the active operator renews the Lease and standby operators check it',
    defaultMs: 1_000,
    range: { min: 100, max: 10_000 },
    group,
  }),
};

/**
 * Checks that the operator's leader election Lease lasts at least three retry periods, and returns the error
 * messages. With a shorter Lease, the active operator could miss renewals and repeatedly lose leadership.
 */
export function validateLeaseTiming(values: {
  leaderElectLeaseDurationMs: number;
  leaderElectRetryPeriodMs: number;
}): string[] {
  if (values.leaderElectLeaseDurationMs >= 3 * values.leaderElectRetryPeriodMs) return [];
  return ['--leader-elect-lease-duration must be at least three times --leader-elect-retry-period'];
}
