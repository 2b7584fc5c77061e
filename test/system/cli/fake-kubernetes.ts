/**
 * A fake Kubernetes API server and its kubeconfig. It lists clusters whose worker pods forward to local
 * ports.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { workerSelector } from '../../../operator/kubernetes/objects/object-names.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { serveFakeApi, type FakeHttpServer } from '../../support/fake-api/http-server.js';
import { servePortForwards, type Forwarding } from '../../support/fake-api/port-forwards.js';

/** The clusters in each namespace. Some have no pods. */
const stores = { default: ['kv'], two: ['first', 'second'], starting: ['kv'] };
const storesWithPods = { default: 'kv', two: 'second' };
const spec = {
  containers: [
    {
      ports: [
        { name: 'peer', containerPort: 7 },
        { name: 'http', containerPort: 80 },
      ],
    },
  ],
};
const status = { conditions: [{ type: 'Ready', status: 'True' }] };

export class FakeKubernetes {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'kvorum-kube-'));
  readonly kubeconfig = path.join(this.directory, 'config');
  readonly forwarding: Forwarding;
  private readonly deleted = new Set<string>();
  private readonly endConnections: (pod: string) => void;

  private constructor(
    private readonly face: FakeHttpServer,
    portOf: (ordinal: number) => number,
  ) {
    this.forwarding = {
      portOf: (pod) => (this.deleted.has(pod) ? undefined : portOf(Number(pod.at(-1)))),
    };
    this.endConnections = servePortForwards(face.server, this.forwarding);
    writeFileSync(this.kubeconfig, face.config.exportConfig());
  }

  /** Starts the server. `portOf` returns the local port of a worker, which is the same for all clusters. */
  static async start(portOf: (ordinal: number) => number): Promise<FakeKubernetes> {
    return new FakeKubernetes(await serveFakeApi(apiWithStores()), portOf);
  }

  deletePod(pod: string): void {
    this.deleted.add(pod);
    this.endConnections(pod);
  }

  /** Recreates a deleted pod. */
  replacePod(pod: string): void {
    this.deleted.delete(pod);
  }

  /** Restores all pods and clears all port-forward faults. */
  reset(): void {
    this.deleted.clear();
    Object.assign(this.forwarding, { isCut: undefined, refusal: undefined });
  }

  async stop(): Promise<void> {
    rmSync(this.directory, { recursive: true, force: true });
    await this.face.close();
  }
}

function apiWithStores(): FakeApiServer {
  const api = new FakeApiServer();
  const create = (where: string, body: object) => {
    const response = api.handle({ method: 'POST', path: where, query: {}, body });
    if (response.status !== 201) throw new Error(`${where}: ${response.status}`);
  };
  for (const [namespace, names] of Object.entries(stores)) {
    const clusters = `/apis/kvorum.dev/v1alpha1/namespaces/${namespace}/kvorumclusters`;
    for (const name of names) create(clusters, { metadata: { name } });
  }
  for (const [namespace, store] of Object.entries(storesWithPods)) {
    for (const ordinal of [0, 1, 2]) {
      const metadata = { name: `${store}-worker-${ordinal}`, labels: workerSelector(store) };
      create(`/api/v1/namespaces/${namespace}/pods`, { kind: 'Pod', metadata, spec, status });
    }
  }
  return api;
}
