/**
 * Scenarios for volume mistakes: a worker gets another worker's volume, a stale disk, or an empty volume
 * while the ring is also deleted.
 */
import { pause, waitFor } from '../commands.js';
import { runOnPodProcess, selectWorker } from '../fault-targets.js';
import type { Kubernetes } from '../kubernetes.js';
import type { Trial } from '../trial.js';

interface Claim {
  metadata: { name: string; labels: Record<string, string> };
  spec: { volumeName: string; accessModes: string[]; resources: object; storageClassName: string };
}

/**
 * Swaps the volumes of the last two workers, and swaps them back once both workers have reported the
 * mismatch.
 */
export function volumesSwapped(trial: Trial): Promise<void> {
  return trial.underLoad("two workers' volumes swapped, then swapped back", {}, async () => {
    const { kubernetes } = trial;
    const { workers } = (await kubernetes.cluster()).spec;
    const names = [workers - 2, workers - 1].map((ordinal) => `${kubernetes.release}-worker-${ordinal}`);
    // Pauses the operator, so that it does not revert the manual changes.
    await trial.helmUpgrade(['--set', 'cluster.paused=true']);
    const faultAt = performance.now();
    await exchangeClaims(kubernetes, names, workers);
    const notes: string[] = [];
    for (const [index, name] of names.entries()) {
      const owner = names[1 - index] ?? '';
      notes.push(
        await waitFor(`${name} to report the owner of its data directory`, 120_000, () =>
          warning(kubernetes, name, owner),
        ),
      );
    }
    await exchangeClaims(kubernetes, names, workers);
    await trial.helmUpgrade(['--set', 'cluster.paused=false']);
    return { faultAt, remarks: notes };
  });
}

/** Returns the worker's log line that reports the volume's real owner, or undefined if there is none yet. */
async function warning(kubernetes: Kubernetes, name: string, owner: string): Promise<string | undefined> {
  for (const which of [[], ['--previous']]) {
    const text = await kubernetes.kubectl(['logs', name, ...which]).catch(() => '');
    const line = text.split('\n').find((one) => one.includes(`belongs to ${owner}`));
    if (line !== undefined) return line.slice(0, 200);
  }
  return undefined;
}

/** Stops the workers, rebinds their PVCs to each other's volumes, and restarts them. No data is modified. */
async function exchangeClaims(kubernetes: Kubernetes, names: string[], workers: number): Promise<void> {
  const scale = (replicas: number) =>
    kubernetes.kubectl(['scale', `statefulset/${kubernetes.release}-worker`, `--replicas=${replicas}`]);
  await scale(workers - names.length);
  for (const name of names) {
    await kubernetes.kubectl(['wait', '--for=delete', `pod/${name}`, '--timeout=90s']);
  }
  const claims = await Promise.all(names.map((name) => kubernetes.get<Claim>('pvc', `data-${name}`)));
  const policies: string[] = [];
  for (const { metadata, spec } of claims) {
    const volume = await kubernetes.get<{ spec: { persistentVolumeReclaimPolicy: string } }>(
      'pv',
      spec.volumeName,
    );
    policies.push(volume.spec.persistentVolumeReclaimPolicy);
    await patchVolume(kubernetes, spec.volumeName, { persistentVolumeReclaimPolicy: 'Retain' });
    await kubernetes.kubectl(['delete', 'pvc', metadata.name, '--timeout=60s']);
    await patchVolume(kubernetes, spec.volumeName, { claimRef: null });
  }
  for (const [index, { metadata, spec }] of claims.entries()) {
    const { accessModes, resources, storageClassName } = spec;
    const volumeName = claims[1 - index]?.spec.volumeName ?? '';
    const { name, labels } = metadata;
    const claim = {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name, labels },
      spec: { accessModes, resources, storageClassName, volumeName },
    };
    await kubernetes.kubectl(['apply', '--filename=-'], { input: JSON.stringify(claim) });
    await kubernetes.kubectl([
      'wait',
      '--for=jsonpath={.status.phase}=Bound',
      `pvc/${name}`,
      '--timeout=60s',
    ]);
  }
  for (const [index, { spec }] of claims.entries()) {
    await patchVolume(kubernetes, spec.volumeName, { persistentVolumeReclaimPolicy: policies[index] });
  }
  await scale(workers);
}

async function patchVolume(kubernetes: Kubernetes, volume: string, spec: object): Promise<void> {
  await kubernetes.kubectl(['patch', 'pv', volume, '--type=merge', `--patch=${JSON.stringify({ spec })}`]);
}

const files = '{log,table}.db*';
const writtenSinceMs = 10_000;

/** Rolls back one worker's files by ten seconds of writes, while all other workers keep running. */
export function staleVolume(trial: Trial): Promise<void> {
  return trial.underLoad('a volume rolled back to a stale state', {}, async () => {
    const pod = await selectWorker(trial.kubernetes);
    const data = '/proc/$pid/root/data';
    const copy = `mkdir -p ${data}/before && cp -a ${data}/${files} ${data}/before/`;
    await runOnPodProcess(pod, `kill -STOP $pid && ${copy} && kill -CONT $pid`);
    await pause(writtenSinceMs);
    const faultAt = performance.now();
    const restore = `rm ${data}/${files} && mv ${data}/before/* ${data}/`;
    // The process keeps its open files; only the next process sees the restored ones.
    await runOnPodProcess(pod, `kill -STOP $pid && ${restore} && kill -9 $pid`);
    return { faultAt, remarks: [pod.metadata.name] };
  });
}

/**
 * Deletes the ring's ConfigMap and one worker's volume, so that the ring must be recovered from the other
 * workers.
 */
export function ringAndVolumeDeleted(trial: Trial): Promise<void> {
  return trial.underLoad("the ring's ConfigMap and a volume deleted", {}, async () => {
    const { kubernetes } = trial;
    const { metadata } = await selectWorker(kubernetes);
    const faultAt = performance.now();
    const ring = `configmap/${kubernetes.release}-ring`;
    await kubernetes.kubectl(['delete', ring, `pvc/data-${metadata.name}`, '--wait=false']);
    await kubernetes.deletePod(metadata.name);
    return { faultAt, remarks: [metadata.name] };
  });
}
