/** Runs a client program in a pod, and controls it through `kubectl exec`. */
import { waitFor } from './commands.js';
import type { Kubernetes } from './kubernetes.js';

/** The program must serve `POST /<verb>` here, with JSON in both directions, and must have the verb `counts`. */
const controlUrl = 'http://127.0.0.1:9090';

export class ClientPod {
  constructor(
    protected readonly kubernetes: Kubernetes,
    readonly podName: string,
    readonly nodeName: string,
  ) {}

  /** Creates the pod, and waits until `program`, the text of an ES module, responds. */
  async create(image: string, program: string): Promise<void> {
    const { kubernetes, podName, nodeName } = this;
    // A scenario may move the pod to another node.
    await kubernetes.kubectl(['delete', 'pod,configmap', podName, '--ignore-not-found', '--grace-period=1']);
    const metadata = { name: podName, namespace: kubernetes.namespace };
    const spec = podSpec(podName, nodeName, image, kubernetes.release);
    const items = [
      { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'main.mjs': program } },
      { apiVersion: 'v1', kind: 'Pod', metadata, spec },
    ];
    const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await kubernetes.kubectl(['create', '--filename=-'], { input });
    await waitFor(`the client pod ${podName}`, 60_000, () => this.call('counts', {}));
  }

  async call<T>(verb: string, body: unknown, timeoutMs = 120_000): Promise<T> {
    const program =
      `const r = await fetch('${controlUrl}/${verb}', {method: 'POST', body: process.argv[1]});` +
      `process[r.ok ? 'stdout' : 'stderr'].write(await r.text()); process.exitCode = r.ok ? 0 : 1`;
    const command = ['node', '--input-type=module', '--eval', program, JSON.stringify(body)];
    const response = await this.kubernetes.kubectl(['exec', this.podName, '--', ...command], { timeoutMs });
    return JSON.parse(response) as T;
  }
}

/** Returns the projected volume sources that a client needs for authentication and TLS. */
function identity(release: string): object[] {
  return [
    { serviceAccountToken: { audience: 'kvorum', expirationSeconds: 600, path: 'token' } },
    { configMap: { name: `${release}-ca`, optional: true } },
  ];
}

function podSpec(podName: string, nodeName: string, image: string, release: string): object {
  return {
    nodeName,
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: 'RuntimeDefault' } },
    // Prevents eviction while the node is partitioned, so that the history can be collected afterwards.
    tolerations: [{ operator: 'Exists' }],
    containers: [
      {
        name: 'load',
        image,
        imagePullPolicy: 'IfNotPresent',
        command: ['node', '/client/main.mjs'],
        // Without reserved resources, busy workers could starve the load generator and appear slow.
        resources: { requests: { cpu: '250m', memory: '256Mi' } },
        volumeMounts: [
          { name: 'client', mountPath: '/client' },
          { name: 'tmp', mountPath: '/tmp' },
          { name: 'identity', mountPath: '/identity' },
        ],
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        },
      },
    ],
    volumes: [
      { name: 'client', configMap: { name: podName } },
      { name: 'tmp', emptyDir: {} },
      { name: 'identity', projected: { sources: identity(release) } },
    ],
  };
}
