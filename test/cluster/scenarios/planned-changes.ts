/**
 * Scenarios for planned changes (upgrades, rollbacks, scaling, volume expansion, pausing) and for a
 * Kubernetes control plane outage. None of these may cause a request to fail.
 */
import { helm, injectFault, pause, waitFor } from '../commands.js';
import { selectWorker } from '../fault-targets.js';
import { isReady } from '../kubernetes.js';
import type { Action, Trial } from '../trial.js';

const controlPlaneDownMs = 60_000;
/** A rollout that takes longer is considered stalled. On a busy host, four workers took 310 s. */
const rolloutMsMax = 600_000;

/** Polls the workers until stopped, and records the maximum number that were not ready at the same time. */
function watchUnready(trial: Trial): { stop: () => Promise<number> } {
  let worst = 0;
  const over = new AbortController();
  const watching = (async () => {
    while (!over.signal.aborted) {
      const pods = await trial.kubernetes.pods('worker').catch(() => null);
      const cluster = await trial.kubernetes.cluster().catch(() => null);
      const desired = cluster?.spec.workers ?? 0;
      if (pods !== null) worst = Math.max(worst, desired - pods.filter(isReady).length);
      await pause(500);
    }
  })();
  return {
    async stop() {
      over.abort();
      await watching;
      return worst;
    },
  };
}

async function waitForImage(trial: Trial, image: string): Promise<void> {
  await waitFor(`all workers on ${image}`, rolloutMsMax, async () => {
    const pods = await trial.kubernetes.pods('worker');
    const done = pods.every((pod) => isReady(pod) && pod.spec.containers[0]?.image === image);
    return done ? true : undefined;
  });
}

/** Performs a rolling upgrade to the next image. */
export function upgrade(trial: Trial): Promise<void> {
  return rolledOut(trial, 'rolling upgrade', trial.installation.nextImage, (to) => trial.helmUpgrade([], to));
}

export async function upgradeWorkers(trial: Trial): Promise<void> {
  await rollOut(trial, trial.installation.nextImage, (to) => trial.helmUpgrade([], to));
}

export async function upgradeAndRollBack(trial: Trial): Promise<void> {
  const { namespace, release } = trial.kubernetes;
  await upgrade(trial);
  await rolledOut(trial, 'helm rollback', trial.installation.image, async () => {
    await helm(['rollback', release, '--namespace', namespace]);
  });
}

function rolledOut(
  trial: Trial,
  scenario: string,
  image: string,
  begin: (image: string) => Promise<void>,
): Promise<void> {
  return trial.underLoad(scenario, { failsNothing: true, retries: 1 }, () => rollOut(trial, image, begin));
}

/** Starts a rollout with `begin`, and waits until all workers run `image`. */
export async function rollOut(
  trial: Trial,
  image: string,
  begin: (image: string) => Promise<void>,
): Promise<Action & { problems: string[]; remarks: string[] }> {
  const unready = watchUnready(trial);
  const faultAt = performance.now();
  try {
    await begin(image);
    await waitForImage(trial, image);
  } finally {
    await unready.stop();
  }
  const worst = await unready.stop();
  const problems = worst > 1 ? [`${worst} workers were not ready at the same time`] : [];
  const elapsedSeconds = Math.round((performance.now() - faultAt) / 1_000);
  return { faultAt, problems, remarks: [`${elapsedSeconds} s, at most ${worst} not ready`] };
}

/** Upgrades to a nonexistent image with Helm, as a user would, so that the operators are affected too. */
export function brokenUpgrade(trial: Trial): Promise<void> {
  return trial.underLoad('broken image, then a working one', { failsNothing: true, retries: 1 }, async () => {
    const { kubernetes, installation } = trial;
    const faultAt = performance.now();
    const repository = installation.image.slice(0, installation.image.lastIndexOf(':'));
    await trial.helmUpgrade([], `${repository}:does-not-exist`);
    const message = await waitFor('the status to report the failure', 180_000, async () => {
      const found = await kubernetes.condition('Degraded');
      return found?.status === 'True' && found.reason === 'UpgradeStalled' ? found.message : undefined;
    });
    await pause(10_000);
    const ready = (await kubernetes.pods('worker')).filter(isReady).length;
    const { spec } = await kubernetes.cluster();
    await trial.helmUpgrade([]);
    await waitForImage(trial, installation.image);
    const problems =
      ready < spec.workers - 1 ? [`only ${ready} workers were ready under the broken image`] : [];
    return { faultAt, problems, remarks: [message.slice(0, 160)] };
  });
}

/**
 * Increases the volume size. Either all PVCs request the new size, or the status explains why they cannot.
 */
export function expandVolumes(trial: Trial): Promise<void> {
  return trial.underLoad('volume expansion', { failsNothing: true, retries: 0 }, async () => {
    const { kubernetes } = trial;
    const size = '11Gi';
    const faultAt = performance.now();
    await trial.helmUpgrade(['--set', `cluster.storage.size=${size}`]);
    const note = await waitFor('volume expansion, or the reason for its failure', 60_000, async () => {
      const { items } = await kubernetes.get<ClaimList>('pvc');
      const requested = items.filter(({ spec }) => spec.resources.requests.storage === size).length;
      if (requested > 0 && requested === items.length) return `${requested} PVCs request ${size}`;
      const { status, message } = (await kubernetes.condition('Degraded')) ?? {};
      return status === 'True' && message?.includes(`cannot be expanded to ${size}`) === true
        ? message
        : undefined;
    });
    return { faultAt, remarks: [note.slice(0, 200)] };
  });
}

interface ClaimList {
  items: { spec: { resources: { requests: { storage: string } } } }[];
}

/** Checks that a paused cluster ignores spec changes, but still fails over when a worker is lost. */
export function paused(trial: Trial): Promise<void> {
  return trial.underLoad('paused', { unavailableMsMax: 2_000 }, async () => {
    const { kubernetes, installation } = trial;
    const problems: string[] = [];
    const before = await kubernetes.pods('worker');
    await trial.helmUpgrade(['--set', 'cluster.paused=true']);
    await setWorkerCount(trial, before.length + 1);
    await pause(5_000);
    const { metadata } = await selectWorker(kubernetes);
    const faultAt = performance.now();
    await kubernetes.deletePod(metadata.name);
    await pause(10_000);
    const after = await kubernetes.pods('worker');
    if (after.length !== before.length) problems.push(`${before.length} workers became ${after.length}`);
    const images = new Set(after.map(({ spec }) => spec.containers[0]?.image));
    if (images.size !== 1) problems.push(`images ${[...images].join(', ')} while paused`);
    await setWorkerCount(trial, before.length);
    await trial.helmUpgrade(['--set', 'cluster.paused=false']);
    await waitForImage(trial, installation.image);
    return { faultAt, problems };
  });
}

/** Sets `spec.workers` with `kubectl scale`. Helm 4 cannot change the field afterward. */
export async function setWorkerCount({ kubernetes }: Trial, workers: number): Promise<void> {
  await kubernetes.kubectl(['scale', `kv/${kubernetes.release}`, `--replicas=${workers}`]);
}

export async function scaleTo(trial: Trial, workers: number): Promise<void> {
  const { kubernetes } = trial;
  await setWorkerCount(trial, workers);
  await waitFor(`${workers} workers`, 60_000, async () => {
    const { spec } = await kubernetes.cluster();
    return spec.workers === workers ? true : undefined;
  });
  await kubernetes.waitUntilSettled(300_000);
}

export function scale(trial: Trial): Promise<void> {
  return trial.underLoad('scale 4 → 6 → 4', { failsNothing: true, retries: 0 }, async () => {
    const faultAt = performance.now();
    const notes: string[] = [];
    for (const workers of [6, 4]) {
      const startedAt = performance.now();
      await scaleTo(trial, workers);
      notes.push(`to ${workers}: ${Math.round((performance.now() - startedAt) / 1_000)} s`);
    }
    return { faultAt, remarks: notes };
  });
}

export function controlPlaneDown(trial: Trial): Promise<void> {
  return trial.underLoad('API server down for 60 s', { failsNothing: true }, async () => {
    const faultAt = performance.now();
    await injectFault('API_STOP');
    await pause(controlPlaneDownMs);
    await injectFault('API_START');
    return { faultAt };
  });
}
