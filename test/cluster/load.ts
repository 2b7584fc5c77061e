/** Deploys load generator pods inside the Kubernetes cluster and controls them through `kubectl exec`. */
import { readFile } from 'node:fs/promises';
import { ClientPod } from './client-pod.js';
import type { Kubernetes } from './kubernetes.js';
import { parseLoadCalls, type LoadCall } from './load-history.js';

export interface LoadPlan {
  /** Name of the load. It is part of every key, so that different loads use different keys. */
  name: string;
  targets: { host: string; port: number }[];
  ratePerSecond: number;
  keys: number;
  timeoutMs: number;
  /** Prefix of the written values, to distinguish two loads that write the same keys. Defaults to `name`. */
  valuePrefix?: string;
  /** Maximum number of retries after a connection error. */
  retries: number;
}

const clientFile = 'test/cluster/load-client.mjs';

export class Load extends ClientPod {
  /** Starts a load generator pod on the given node. */
  static async deploy(
    kubernetes: Kubernetes,
    podName: string,
    nodeName: string,
    image: string,
  ): Promise<Load> {
    const load = new Load(kubernetes, podName, nodeName);
    await load.create(image, await readFile(clientFile, 'utf8'));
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
}
