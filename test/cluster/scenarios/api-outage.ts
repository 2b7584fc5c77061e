/** Scenario: two workers are killed, one after the other, during a five-minute outage of the API server. */
import { injectFault, pause, waitFor } from '../commands.js';
import { killPodProcess } from '../fault-targets.js';
import type { PodView } from '../kubernetes.js';
import type { Trial } from '../trial.js';

/** A third of the outage. It leaves the kubelet time to restart a killed worker, and that worker time to rejoin. */
const phaseMs = 100_000;
const scenario = 'API server down for 5 min, two workers killed';

const restartsOf = (pod: PodView | undefined) => pod?.status.containerStatuses?.[0]?.restartCount ?? NaN;

export async function apiOutage(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  const listPods = async () => [...(await kubernetes.pods('worker')), ...(await kubernetes.pods('operator'))];
  await kubernetes.waitUntilSettled(3 * phaseMs);
  const workers = await kubernetes.pods('worker');
  const victims = workers.slice(0, 2);
  // The Service cannot remove an endpoint during the outage.
  const targets = workers.map(({ status }) => ({ host: status.podIP ?? '', port: 8080 }));
  const expectation = { targets, retries: targets.length, ratePerSecond: 100, unavailableMsMax: 5_000 };
  await trial.underLoad(scenario, expectation, async () => {
    await waitForMetrics(trial, 'reserved epochs', [/^kvorum_cluster_reserved_epochs\S* [1-9]/m]);
    const before = await listPods();
    const faultAt = performance.now();
    await injectFault('API_STOP');
    try {
      await pause(phaseMs);
      for (const victim of victims) {
        await killPodProcess(victim);
        await pause(phaseMs);
      }
    } finally {
      await injectFault('API_START');
    }
    await waitForMetrics(trial, 'the stored ring to converge', [
      /^kvorum_controller_leader\S* 1$/m,
      /^kvorum_cluster_reserved_epochs\S* [1-9]/m,
      // A standby always reports 0, so no operator may report more.
      /^(?!.*\nkvorum_cluster_partitions_unrecorded\S* [1-9])/s,
    ]);
    await waitFor('one restart of each killed worker, and none of any other pod', phaseMs, async () => {
      const after = await listPods();
      const isExpected = (pod: PodView) => {
        const isSame = ({ metadata }: PodView) => metadata.uid === pod.metadata.uid;
        return restartsOf(after.find(isSame)) === restartsOf(pod) + Number(victims.some(isSame));
      };
      return before.every(isExpected) || undefined;
    });
    return { faultAt };
  });
  // A missed target is only reported, but an outage of this length means that a failover waited for the API server.
  const row = trial.rows.at(-1);
  if ((row?.unavailableMs ?? 0) > phaseMs / 2)
    row?.problems.push('a key stayed unavailable during the API outage');
}

async function waitForMetrics(trial: Trial, what: string, patterns: readonly RegExp[]): Promise<void> {
  const { podName } = await trial.loadOnSomeNode();
  await waitFor(what, 2 * phaseMs, async () => {
    const metrics = await trial.kubernetes.operatorMetrics(podName);
    return patterns.every((pattern) => pattern.test(metrics)) || undefined;
  });
}
