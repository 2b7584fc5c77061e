/**
 * Scenario: workers are replaced while misbehaving clients run. No partition may fail over, and other clients
 * should be barely affected.
 */
import { readFile } from 'node:fs/promises';
import { pause, waitFor } from '../commands.js';
import { isReady, type Kubernetes, type PodView } from '../kubernetes.js';
import type { Action, Trial } from '../trial.js';

const clientsFile = 'tools/bench/programs/misbehaving-clients.mjs';
const podName = 'careless';
/** Duration of one run of the misbehaving clients. They are restarted until the rollout is complete. */
const phaseSeconds = 30;
const rolloutMsMax = 600_000;

export function misbehavingClients(trial: Trial): Promise<void> {
  const expectation = { failsNothing: true, mayBeRefused: true, retries: 1 };
  return trial.underLoad('misbehaving clients, workers replaced', expectation, async () => {
    const { kubernetes, installation } = trial;
    const { host, port } = await trial.serviceTarget();
    await startPod(kubernetes, installation.image);
    const clients = new CarelessClients(kubernetes, `http://${host}:${port}`);
    try {
      return await replaceWorkers(trial);
    } finally {
      await clients.stop();
      await kubernetes.deletePod(podName);
    }
  });
}

async function replaceWorkers(trial: Trial): Promise<Action> {
  const { kubernetes, installation } = trial;
  const failedOverBefore = await failedOver(kubernetes);
  const faultAt = performance.now();
  let rounds = 0;
  while (rounds === 0 || performance.now() - faultAt < installation.misbehavingMinutes * 60_000) {
    rounds += 1;
    const before = await kubernetes.pods('worker');
    await trial.helmUpgrade(['--set-string', `cluster.pod.annotations.round=${Date.now()}`]);
    await waitFor('all workers to be replaced and ready', rolloutMsMax, async () => {
      const pods = await kubernetes.pods('worker');
      return pods.every((pod) => isReady(pod) && isNew(pod, before)) ? true : undefined;
    });
    await kubernetes.waitUntilReplicated(rolloutMsMax);
  }
  const failovers = (await failedOver(kubernetes)) - failedOverBefore;
  const seconds = Math.round((performance.now() - faultAt) / 1_000);
  const problems = failovers === 0 ? [] : [`${failovers} partitions failed over`];
  return { faultAt, problems, remarks: [`workers replaced ${rounds} × in ${seconds} s`] };
}

function isNew({ metadata }: PodView, before: readonly PodView[]): boolean {
  return before.every((pod) => pod.metadata.uid !== metadata.uid);
}

class CarelessClients {
  private isOver = false;
  private readonly going: Promise<void>;

  constructor(
    private readonly kubernetes: Kubernetes,
    private readonly url: string,
  ) {
    this.going = this.goOn();
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.going;
  }

  private async goOn(): Promise<void> {
    const input = await readFile(clientsFile, 'utf8');
    const command = ['node', '--input-type=module', '-', 'misbehaving', String(phaseSeconds), this.url];
    while (!this.isOver) {
      await this.kubernetes.kubectl(['exec', '--stdin', podName, '--', ...command], { input });
      await pause(100);
    }
  }
}

async function startPod(kubernetes: Kubernetes, image: string): Promise<void> {
  // Resource limits keep the clients from starving the workers of CPU and memory.
  const container = {
    name: 'main',
    image,
    command: ['node', '-e', 'setInterval(() => 0, 1e6)'],
    resources: { limits: { cpu: '500m', memory: '1Gi' } },
  };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: podName },
    spec: { terminationGracePeriodSeconds: 1, containers: [container] },
  };
  await kubernetes.kubectl(['apply', '--filename=-'], { input: JSON.stringify(pod) });
  await kubernetes.kubectl(['wait', `pod/${podName}`, '--for=condition=Ready', '--timeout=60s']);
}

/** Returns the number of partition failovers, summed over the operators' metrics. */
async function failedOver(kubernetes: Kubernetes): Promise<number> {
  const text = await kubernetes.operatorMetrics(podName);
  const counts = text.matchAll(
    /^kvorum_controller_reconfigurations_total\{(?=.*kind="failover").*\} (\d+)$/gm,
  );
  return [...counts].reduce((sum, [, count]) => sum + Number(count), 0);
}
