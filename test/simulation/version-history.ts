/** Validates version history reads against the values that were written. */
import type { HistoryResult } from '../../core/protocol/messages/history-message.js';
import type { Version } from '../../core/protocol/model/operation.js';
import type { HistoryCall } from './checkers/history.js';
import { SimulationFailure } from './scheduler.js';
import { valueText } from './storage/value-text.js';

/** Checks the result of reading `version`, which was returned to a client and is therefore committed. */
export function checkHistoryRead(
  history: readonly HistoryCall[],
  key: string,
  version: Version,
  result: HistoryResult,
): void {
  if (result.type !== 'found') return;
  const [change] = result.changes;
  const name = `${version.epoch}-${version.seq} of ${key}`;
  if (change === undefined) throw new SimulationFailure('version history', `version ${name} is missing`);
  const written = history.find(
    (call) =>
      call.key === key &&
      call.kind === 'put' &&
      call.result.type === 'applied' &&
      call.result.version.seq === version.seq &&
      call.result.version.epoch === version.epoch,
  );
  if (written?.kind !== 'put' || valueText(change.value) === written.value) return;
  throw new SimulationFailure(
    'version history',
    `version ${name} was written as ${written.value}, but read as ${valueText(change.value)}`,
  );
}
