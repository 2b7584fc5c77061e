/** Scenarios for the loss of a worker's pod, process or volume. */
import { waitFor } from '../commands.js';
import { killPodProcess, selectWorker } from '../fault-targets.js';
import type { Trial } from '../trial.js';

interface Claims {
  items: { metadata: { name: string; uid: string } }[];
}

const processLossMsMax = 2_000;

export function podDeleted(trial: Trial): Promise<void> {
  return trial.underLoad('pod force-deleted', { unavailableMsMax: processLossMsMax }, async () => {
    const { metadata } = await selectWorker(trial.kubernetes);
    const faultAt = performance.now();
    await trial.kubernetes.deletePod(metadata.name);
    return { faultAt, remarks: [metadata.name] };
  });
}

export function processKilled(trial: Trial): Promise<void> {
  return trial.underLoad('kill -9 of a worker', { unavailableMsMax: processLossMsMax }, async () => {
    const pod = await selectWorker(trial.kubernetes);
    const faultAt = performance.now();
    await killPodProcess(pod);
    return { faultAt, remarks: [`${pod.metadata.name} on ${pod.spec.nodeName ?? '?'}`] };
  });
}

/** Deletes a worker's PVC together with its pod, so that the new pod gets an empty volume. */
export function volumeDeleted(trial: Trial): Promise<void> {
  return trial.underLoad("a worker's volume deleted", { unavailableMsMax: processLossMsMax }, async () => {
    const { kubernetes } = trial;
    const { metadata } = await selectWorker(kubernetes);
    const before = (await kubernetes.get<Claims>('pvc')).items.find((claim) =>
      claim.metadata.name.endsWith(metadata.name),
    );
    if (before === undefined) throw new Error(`${metadata.name} has no PVC`);
    const { name, uid } = before.metadata;
    await kubernetes.kubectl(['delete', 'pvc', name, '--wait=false']);
    const faultAt = performance.now();
    await kubernetes.deletePod(metadata.name);
    await waitFor('another volume', 90_000, async () => {
      const { items } = await kubernetes.get<Claims>('pvc');
      return items.some((claim) => claim.metadata.name === name && claim.metadata.uid !== uid)
        ? true
        : undefined;
    });
    return { faultAt, remarks: [metadata.name] };
  });
}
