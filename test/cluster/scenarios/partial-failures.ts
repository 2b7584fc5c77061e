/** Scenarios in which a worker or operator keeps running with a faulty disk or network. Clients must recover during the fault. */
import type { Suspect } from '../../../core/protocol/model/degradation.js';
import { until } from '../../support/until.js';
import { killPodProcess, runOnPodProcess, selectWorker } from '../fault-targets.js';
import type { PodView } from '../kubernetes.js';
import type { Load, LoadPlan } from '../load.js';
import type { Action, Trial } from '../trial.js';

interface PartialFault {
  /** The workers of which one must become degraded. The commands run on the process of the first. */
  pods: [PodView, ...PodView[]];
  suspect: Suspect;
  inject: string;
  undo: string;
}

interface EndpointSlices {
  items: { endpoints: { targetRef?: { name: string }; conditions: { ready?: boolean } }[] | null }[];
}

const expectation = { unavailableMsMax: 5_000 };
const stepTimeoutMs = 45_000;
/** Exceeds the longest rejoin delay. */
const rejoinTimeoutMs = 360_000;
const pollMs = 1_500;

/**
 * Delays each sync call of the worker's background threads by 10 s, which exceeds the request deadline. On a fast
 * disk the worker commits on its main thread, where such a delay would pause the whole process. One short delay
 * there moves the commits to the writer thread. The kernel resumes the threads when strace is killed.
 */
export const stallSyncs = `
  type strace >/dev/null || exit 1
  delay='strace -qq -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_enter'
  threads=$(ls /proc/$pid/task | grep -vx $pid | paste -sd,)
  setsid -f timeout -s KILL 240 $delay=10s -p $threads </dev/null >/dev/null 2>&1
  timeout --foreground -s KILL 2 $delay=300ms:when=1 -p $pid
  grep -q '^TracerPid:.[1-9]' /proc/$pid/task/*/status || exit 1`;
export const resumeSyncs = `grep -h '^TracerPid:.[1-9]' /proc/$pid/task/*/status | cut -f2 | sort -u | xargs -r kill -9`;

export function stalledDisk(trial: Trial): Promise<void> {
  return trial.underLoad('stalled disk', expectation, async (plan) => {
    const pod = await selectWorker(trial.kubernetes);
    return holdFault(trial, plan, { pods: [pod], suspect: 'disk', inject: stallSyncs, undo: resumeSyncs });
  });
}

/** Drops all packets between two workers, in the network namespace of one of their pods. */
export function brokenPair(trial: Trial): Promise<void> {
  return trial.underLoad('broken worker pair', expectation, async (plan) => {
    const [pod, peer] = (await trial.kubernetes.pods('worker')).slice(-2);
    if (pod === undefined || peer?.status.podIP === undefined)
      throw new Error('two running workers are required');
    return holdFault(trial, plan, { pods: [pod, peer], suspect: 'network', ...dropPackets([peer]) });
  });
}

/**
 * Cuts the active operator off from the workers, but not from the API server. A restarted worker then rejoins only if
 * the Lease has moved, because the holder verifies its disk.
 */
export function isolatedOperator(trial: Trial): Promise<void> {
  return trial.underLoad('isolated operator', expectation, async () => {
    const { kubernetes } = trial;
    const active = await kubernetes.activeOperator();
    const operator = (await kubernetes.pods('operator')).find(({ metadata }) => metadata.name === active);
    if (operator === undefined) throw new Error('an active operator is required');
    const { inject, undo } = dropPackets(await kubernetes.pods('worker'));
    const faultAt = performance.now();
    await runOnPodProcess(operator, inject, 'operator');
    try {
      await until(
        'another Lease holder',
        async () => (await kubernetes.activeOperator()) !== active,
        stepTimeoutMs,
      );
      const remarks = [`the Lease moved after ${Math.round(performance.now() - faultAt)} ms`];
      await kubernetes.waitUntilReplicated(stepTimeoutMs);
      await killPodProcess(await selectWorker(kubernetes));
      const isReduced = async () => (await kubernetes.condition('FullyReplicated'))?.status === 'False';
      await until('the failure of the worker', isReduced, stepTimeoutMs);
      await kubernetes.waitUntilReplicated(rejoinTimeoutMs);
      return { faultAt, remarks };
    } finally {
      await runOnPodProcess(operator, undo, 'operator');
    }
  });
}

/** Returns commands for {@link runOnPodProcess} that cut the pod off from `peers`, and reconnect it. */
function dropPackets(peers: readonly PodView[]): { inject: string; undo: string } {
  const addresses = peers.map(({ status }) => status.podIP).join(',');
  const change = (flag: string) =>
    [`INPUT -s ${addresses}`, `OUTPUT -d ${addresses}`]
      .map((rule) => `nsenter -t $pid -n iptables -w ${flag} ${rule} -j DROP || exit 1`)
      .join('; ');
  return { inject: change('-I'), undo: change('-D') };
}

async function holdFault(trial: Trial, plan: LoadPlan, fault: PartialFault): Promise<Action> {
  const { pods, suspect } = fault;
  const waitForWorkers = (what: string, timeoutMs: number, isMet: (workers: WorkerSignals[]) => boolean) =>
    until(what, async (observe) => isMet(observe(await readSignals(trial, fault))), timeoutMs, pollMs);
  const areInService = (workers: WorkerSignals[]) =>
    workers.every((one) => one.isEndpoint && !one.isInCondition && one.degraded === 0 && one.primaries > 0);
  const isOneEvicted = (workers: WorkerSignals[]) =>
    workers.filter((one) => !one.isEndpoint && one.isInCondition && one.degraded === 1 && one.primaries === 0)
      .length === 1;

  await waitForWorkers('workers in service before the fault', rejoinTimeoutMs, areInService);
  const remarks = [pods.map(({ metadata }) => metadata.name).join(' and ')];
  const faultAt = performance.now();
  try {
    await runOnPodProcess(pods[0], fault.inject);
    await waitForWorkers(`the eviction of a worker for its ${suspect}`, stepTimeoutMs, isOneEvicted);
    remarks.push(`eviction observed after ${Math.round(performance.now() - faultAt)} ms`);
    await waitForRecovery(await trial.loadOnSomeNode(), plan);
    await waitForWorkers('the eviction to last as long as the fault', stepTimeoutMs, isOneEvicted);
  } finally {
    // A failure here must not hide an earlier error. If the fault remains, the next step fails.
    await runOnPodProcess(pods[0], fault.undo).catch((error: unknown) =>
      trial.log(`failed to undo the fault: ${String(error)}`),
    );
  }
  await waitForWorkers('the return of the worker', rejoinTimeoutMs, areInService);
  return { faultAt, remarks };
}

type WorkerSignals = Awaited<ReturnType<typeof readSignals>>[number];

/** Reads the state of the affected workers from the Service, the `Degraded` condition and the metrics. */
async function readSignals(trial: Trial, { pods, suspect }: PartialFault) {
  const { kubernetes } = trial;
  const { podName } = await trial.loadOnSomeNode();
  const [slices, condition, metrics] = await Promise.all([
    kubernetes.get<EndpointSlices>(
      'endpointslices',
      `--selector=kubernetes.io/service-name=${kubernetes.release}`,
    ),
    kubernetes.condition('Degraded'),
    kubernetes.operatorMetrics(podName),
  ]);
  const ready = slices.items
    .flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions }) => conditions.ready === true);
  const valueOf = (series: string) =>
    Number(
      metrics
        .split('\n')
        .find((line) => line.startsWith(series))
        ?.slice(series.length),
    );
  const message = condition?.status === 'True' ? condition.message : '';
  return pods.map(({ metadata: { name } }) => ({
    name,
    message,
    isEndpoint: ready.some(({ targetRef }) => targetRef?.name === name),
    isInCondition: message.includes(`${name} is degraded (suspect: ${suspect})`),
    degraded: valueOf(`kvorum_cluster_worker_degraded{worker="${name}",suspect="${suspect}"}`),
    primaries: valueOf(`kvorum_cluster_worker_primaries{worker="${name}"}`),
  }));
}

/** Waits until 99% of a series of requests succeed. The series is long enough to include requests that time out. */
async function waitForRecovery(load: Load, { ratePerSecond, timeoutMs }: LoadPlan): Promise<void> {
  const minRequests = (1.5 * ratePerSecond * timeoutMs) / 1_000;
  let start = await load.counts();
  await until(
    '99% of the requests to succeed during the fault',
    async (observe) => {
      const end = await load.counts();
      if (end.lines - start.lines < minRequests) return false;
      const share = observe((end.good - start.good) / (end.lines - start.lines));
      start = end;
      return share >= 0.99;
    },
    stepTimeoutMs,
    pollMs,
  );
}
