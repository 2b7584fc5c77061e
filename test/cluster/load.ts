/** Deploys load generator pods inside the Kubernetes cluster and controls them through `kubectl exec`. */
import { readFile } from 'node:fs/promises';
import { waitFor } from './commands.js';
import type { Kubernetes } from './kubernetes.js';
import { parseLoadCalls, type LoadCall } from './load-history.js';

export interface LoadPlan {
  /** Name of the load. It is part of every key, so that different loads use different keys. */
  name: string;
  targets: { host: string; port: number }[];
  ratePerSecond: number;
  keys: number;
  /** Fraction of requests that are writes, from 0 to 1. */
  writeShare: number;
  timeoutMs: number;
  /** Prefix of the written values, to distinguish two loads that write the same keys. Defaults to `name`. */
  valuePrefix?: string;
  /** Maximum number of retries after a connection error. */
  retries: number;
}

const controlUrl = 'http://127.0.0.1:9090';
const clientFile = 'test/cluster/load-client.mjs';

export class Load {
  constructor(
    private readonly kubernetes: Kubernetes,
    readonly podName: string,
    readonly nodeName: string,
  ) {}

  /** Starts a load generator pod on the given node. */
  static async deploy(
    kubernetes: Kubernetes,
    podName: string,
    nodeName: string,
    image: string,
  ): Promise<Load> {
    // A pod left by an earlier run may still be generating load.
    await kubernetes.kubectl(['delete', 'pod', podName, '--ignore-not-found', '--grace-period=1']);
    const program = await readFile(clientFile, 'utf8');
    const metadata = { name: podName, namespace: kubernetes.namespace };
    const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'load-client.mjs': program } };
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: podSpec(podName, nodeName, image, kubernetes.release),
    };
    const list = { apiVersion: 'v1', kind: 'List', items: [configMap, pod] };
    await kubernetes.kubectl(['apply', '--filename=-'], { input: JSON.stringify(list) });
    const load = new Load(kubernetes, podName, nodeName);
    await waitFor(`the load generator pod ${podName}`, 60_000, () => load.call('counts', {}));
    return load;
  }

  async start(plan: LoadPlan): Promise<void> {
    await this.call('start', plan);
  }

  /** Switches to TLS and the pod's token, with `name` as the server name. Uses plaintext if it is omitted. */
  async setProtocol(name?: string): Promise<void> {
    await this.call('speak', { name });
  }

  counts(): Promise<{ lines: number; good: number }> {
    return this.call('counts', {});
  }

  /** Stops the load and returns the recorded calls. If `readAll` is set, first reads every key once more. */
  async stop(readAll = true): Promise<LoadCall[]> {
    const file = '/tmp/history.jsonl';
    await this.call('stop', { file, readAll });
    return parseLoadCalls(await this.kubernetes.kubectl(['exec', this.podName, '--', 'cat', file]));
  }

  private async call<T>(verb: string, body: object): Promise<T> {
    const program =
      `const r = await fetch('${controlUrl}/${verb}', {method: 'POST', body: process.argv[1]});` +
      `process.stdout.write(await r.text()); process.exitCode = r.ok ? 0 : 1`;
    const command = ['node', '--input-type=module', '--eval', program, JSON.stringify(body)];
    const response = await this.kubernetes.kubectl(['exec', this.podName, '--', ...command]);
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
        command: ['node', '/client/load-client.mjs'],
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
