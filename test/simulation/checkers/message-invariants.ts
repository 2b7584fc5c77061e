/**
 * Validates the messages that a worker sends against its disk at that moment. A promise, position or
 * acknowledgement that is not yet durable is a bug that otherwise only a crash would expose.
 */
import type { WorkerReport } from '../../../core/protocol/messages/control-message.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { LogView } from '../storage/storage-engine.js';
import { fail } from './protocol-invariants.js';

type LookUp = (partition: number) => LogView | null;

export function checkPeerMessage(worker: string, message: PeerMessage, logView: LookUp): void {
  if (message.type === 'ack') {
    const lastSeq = logView(message.partition)?.lastSeq ?? 0;
    if (message.durableSeq <= lastSeq) return;
    fail(
      `partition ${message.partition} of ${worker}: acknowledged ${message.durableSeq}, but its log ends at ${lastSeq}`,
    );
  }
  if (message.type === 'report') {
    const promised = logView(message.partition)?.promisedEpoch ?? 0;
    if (promised >= message.epoch) return;
    fail(
      `partition ${message.partition} of ${worker}: reported to the leader of epoch ${message.epoch}, but promised only ${promised}`,
    );
  }
}

/**
 * Checks a fence response. `isStale` reports whether the fence was based on an older ring than the worker's.
 */
export function checkControllerMessage(
  worker: string,
  report: WorkerReport,
  logView: LookUp,
  isStale: (requestId: number) => boolean,
): void {
  if (report.type !== 'fenced') return;
  if (report.refused === '' && isStale(report.requestId))
    fail(`${worker} accepted a fence based on an outdated ring`);
  for (const item of report.items) {
    if (item.promisedEpoch !== report.epoch) continue;
    const view = logView(item.partition);
    const name = `partition ${item.partition} of ${worker}: responded to the fence of epoch ${report.epoch}`;
    if ((view?.promisedEpoch ?? 0) < report.epoch) fail(`${name} before its promise was durable`);
    // Once the replica is synced in the fence's epoch, its log grows again.
    if (item.syncedEpoch === report.epoch || view?.syncedEpoch !== item.syncedEpoch) continue;
    if (view.lastSeq !== item.lastSeq) {
      fail(`${name} with position ${item.lastSeq}, but its log ends at ${view.lastSeq}`);
    }
  }
}
