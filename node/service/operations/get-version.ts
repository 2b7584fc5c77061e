/** Reads the value that a key had in a specific version. */
import { type Row, type Version, isSameVersion } from '../../../core/protocol/model/operation.js';
import type { Operation, OperationContext } from '../operation.js';
import { evaluateReadConditions, type ReadConditions, type ReadResult } from './get.js';
import { keyHistoryOperation } from './history.js';

export interface GetVersionCommand extends ReadConditions {
  type: 'getVersion';
  key: Uint8Array;
  version: Version;
}

export type GetVersionResult =
  | ReadResult
  /**
   * The requested version of the key has no value. `cause` gives the reason:
   *
   * - `deleted`: that version is a deletion of the key.
   * - `otherKey`: that version belongs to a write of another key.
   * - `compacted`: that version is older than the retained history.
   */
  | { type: 'noValue'; cause: 'deleted' | 'otherKey' | 'compacted' };

export const getVersionOperation: Operation<GetVersionCommand, GetVersionResult> = {
  access: 'read',

  permissions: ({ key }) => [{ verb: 'read', keys: key }],

  run(command, caller, context, done) {
    const { key, version } = command;
    const query = { key, version, throughSeq: 0, limit: 1, hasValues: returnsValue(command) };
    keyHistoryOperation.run({ type: 'history', query, includeTtl: false }, caller, context, (result) => {
      if (result.type === 'gone') return readIfCurrent(command, context, done);
      if (result.type !== 'found') return done(result);
      const [change] = result.changes;
      if (change !== undefined && !change.isDelete) return done(found(command, change));
      done({ type: 'noValue', cause: change === undefined ? 'otherKey' : 'deleted' });
    });
  },
};

/** Returns whether the requested version satisfies the conditions. Otherwise its value need not be loaded. */
function returnsValue(command: GetVersionCommand): boolean {
  return (
    found(command, { version: command.version, contentType: '', value: new Uint8Array(0) }).type === 'found'
  );
}

function found(command: GetVersionCommand, row: Row): ReadResult {
  return evaluateReadConditions(command, { type: 'found', row, valueBytes: row.value.length, staleMs: null });
}

/**
 * Returns the key's current value if it has the requested version, and otherwise reports that version as
 * `compacted`. Used when the version is no longer in the log: if the key has not been written since, its
 * value is still available.
 */
function readIfCurrent(
  command: GetVersionCommand,
  { store }: OperationContext,
  done: (result: GetVersionResult) => void,
): void {
  const { key, version } = command;
  const headOnly = !returnsValue(command);
  store.read({ key, consistency: 'linearizable', minVersion: null, headOnly }, (outcome) => {
    if (outcome.type === 'notApplied') return done(outcome);
    const isCurrent = outcome.type === 'found' && isSameVersion(outcome.row.version, version);
    done(isCurrent ? found(command, outcome.row) : { type: 'noValue', cause: 'compacted' });
  });
}
