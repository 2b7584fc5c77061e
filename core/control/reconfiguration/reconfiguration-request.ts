/** Builds the requests of a reconfiguration, batching all partitions into one message per worker. */
import type { ControlRequest, ControlRequestOf } from '../../protocol/messages/control-message.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { PartitionReconfiguration } from './partition-reconfiguration.js';
import { arePromisedEpochsVerified, type WorkerDirectory } from '../workers/worker-directory.js';

export interface AddressedControlRequest {
  worker: WorkerId;
  request: ControlRequest;
}

export function buildPauseWritesRequests(
  items: readonly PartitionReconfiguration[],
  requestId: number,
): AddressedControlRequest[] {
  const byPrimary = new Map<WorkerId, ControlRequestOf<'pauseWrites'>>();
  for (const { task, base } of items) {
    if (task.pauseFor === null) continue;
    const request = byPrimary.get(base.primary.id) ?? { type: 'pauseWrites', requestId, items: [] };
    request.items.push({ partition: task.partition, epoch: base.epoch, target: task.pauseFor });
    byPrimary.set(base.primary.id, request);
  }
  return addressed(byPrimary);
}

/**
 * Builds a fence request for each voter that has not responded yet. The request makes the voter promise to
 * reject all epochs below the new one.
 *
 * A voter is skipped until the controller has compared the voter's previously promised epochs with the stored
 * ring configuration. That comparison detects an outdated configuration, and a new promise would overwrite
 * the values that it needs.
 */
export function buildFenceRequests(
  items: readonly PartitionReconfiguration[],
  head: { requestId: number; ringVersion: number; epoch: number },
  workers: WorkerDirectory,
): AddressedControlRequest[] {
  const byWorker = new Map<WorkerId, ControlRequestOf<'fence'>>();
  for (const { task, base, responses } of items) {
    const fenced = isRuleEnabled('voters-only') ? base.voters : [...base.voters, ...base.learners];
    for (const voter of fenced) {
      const { id } = voter;
      if (responses.has(id) || !arePromisedEpochsVerified(workers.get(id), voter)) continue;
      const request = byWorker.get(id) ?? { type: 'fence', ...head, partitions: [] };
      request.partitions.push(task.partition);
      byWorker.set(id, request);
    }
  }
  return addressed(byWorker);
}

export function buildBecomeLeaderRequests(
  items: readonly PartitionReconfiguration[],
  head: { requestId: number; epoch: number },
): AddressedControlRequest[] {
  const byStore = new Map<string, { worker: WorkerId; request: ControlRequestOf<'lead'> }>();
  for (const { task, chosen, voters } of items) {
    if (chosen === null) continue;
    const { id: worker, storeId, syncedEpoch, lastSeq } = chosen;
    const key = `${worker} ${storeId}`;
    const lead = byStore.get(key) ?? { worker, request: { type: 'lead', ...head, storeId, items: [] } };
    lead.request.items.push({ partition: task.partition, syncedEpoch, lastSeq, voters });
    byStore.set(key, lead);
  }
  return [...byStore.values()];
}

function addressed(requests: ReadonlyMap<WorkerId, ControlRequest>): AddressedControlRequest[] {
  return [...requests].map(([worker, request]) => ({ worker, request }));
}
