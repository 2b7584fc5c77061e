/** Reads one key, optionally with its remaining TTL, or after waiting for a change. */
import {
  notAppliedOutcome,
  type Consistency,
  type NotAppliedOutcome,
  type Row,
  type Version,
  type WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import { resultsOfType } from '../../../core/protocol/model/transaction-operations.js';
import { KeyChangeWaiter, type WaitResult } from '../key-change-waiter.js';
import type { Caller, Operation, OperationContext } from '../operation.js';
import {
  decodeTransactionOutcome,
  encodeTransactionWrite,
  buildTtlReadTransaction,
} from '../store-operations.js';
import { matchesVersionList, type VersionList } from '../key-versions.js';
import { malformedQueryError } from '../write.js';

export interface ReadConditions {
  /** The read fails unless the key has one of these versions. */
  ifMatch: VersionList | null;
  /** The value is not returned if the key has one of these versions. */
  ifNoneMatch: VersionList | null;
}

export interface GetCommand extends ReadConditions {
  type: 'get';
  key: Uint8Array;
  consistency: Consistency;
  /**
   * The oldest acceptable version, or null. If set, the read may be served by any replica that has caught up
   * to this version, not only by the primary.
   */
  minVersion: Version | null;
  /** Requests the size of the value instead of the value. */
  headOnly: boolean;
  /** See `ReadOperation.isMultiplexed`. */
  isMultiplexed?: boolean;
  /** Requests the remaining TTL. */
  includeTtl: boolean;
  /**
   * Maximum time to block, in milliseconds; 0 returns immediately. With `ifNoneMatch`, the read waits until
   * the key no longer has one of those versions. Without it, the read waits until the key exists.
   */
  waitMs: number;
}

/**
 * Metadata of a completed read. For a read that is not linearizable, `staleMs` is an upper bound on how
 * outdated the result is.
 */
interface ReadMetadata {
  staleMs: number | null;
  expiresInMs?: number;
}

/** The result of a read, before its conditions are evaluated. */
type KeyState =
  | (ReadMetadata & ({ type: 'found'; row: Row; valueBytes: number } | { type: 'missing' }))
  | NotAppliedOutcome;

export type ReadResult =
  KeyState | (ReadMetadata & { type: 'notModified' | 'preconditionFailed'; current: Version | null });

export type GetResult = WaitResult<ReadResult>;

/** Returns the command for an unconditional, linearizable read. */
export function createGetCommand(key: Uint8Array): GetCommand {
  const options = { minVersion: null, headOnly: false, includeTtl: false, waitMs: 0 };
  return { type: 'get', key, consistency: 'linearizable', ...options, ifMatch: null, ifNoneMatch: null };
}

export const getKeyOperation: Operation<GetCommand, GetResult> = {
  access: 'read',

  validate({ consistency, minVersion, includeTtl, waitMs }, where) {
    if (waitMs > 0 && consistency === 'eventual')
      throw malformedQueryError('wait cannot be combined with consistency=eventual', where);
    if (includeTtl && (waitMs > 0 || minVersion !== null || consistency === 'eventual'))
      throw malformedQueryError('includeTtl cannot be combined with consistency, minVersion or wait', where);
  },

  permissions: ({ key }) => [{ verb: 'read', keys: key }],

  run(command, caller, context, done) {
    if (command.includeTtl) readWithExpiry(command, caller, context, done);
    else if (command.waitMs > 0) waitForChange(command, caller, context, done);
    else read(command, caller, context, done);
  },
};

function read(
  command: GetCommand,
  { memory }: Caller,
  { store }: OperationContext,
  done: (result: ReadResult) => void,
): void {
  const { key, consistency, minVersion, headOnly, isMultiplexed } = command;
  const operation = {
    key,
    consistency,
    minVersion,
    headOnly,
    isMultiplexed,
    isFromLightClient: memory.isLight,
  };
  if (command.ifMatch === null && command.ifNoneMatch === null) return store.read(operation, done);
  // The value is fetched only if it will be returned. Otherwise polling would transfer it between workers each time.
  store.read({ ...operation, headOnly: true }, (head) => {
    const result = evaluateReadConditions(command, head);
    if (missingBytes(command, result) === 0) return done(result);
    store.read(operation, (outcome) => done(evaluateReadConditions(command, outcome)));
  });
}

/** Returns the size of the value that must still be fetched after a `headOnly` read. */
function missingBytes({ headOnly }: GetCommand, result: GetResult): number {
  return result.type === 'found' && !headOnly ? result.valueBytes - result.row.value.length : 0;
}

/** Evaluates a read's `ifMatch` and `ifNoneMatch` conditions, and returns the final result. */
export function evaluateReadConditions(
  { ifMatch, ifNoneMatch }: ReadConditions,
  state: KeyState,
): ReadResult {
  if (state.type === 'notApplied') return state;
  const current = state.type === 'found' ? state.row.version : null;
  const { staleMs, expiresInMs } = state;
  if (ifMatch !== null && !matchesVersionList(ifMatch, current))
    return { type: 'preconditionFailed', current, staleMs };
  if (ifNoneMatch === null || !matchesVersionList(ifNoneMatch, current)) return state;
  return { type: 'notModified', current, staleMs, ...(expiresInMs === undefined ? {} : { expiresInMs }) };
}

function waitForChange(
  command: GetCommand,
  caller: Caller,
  context: OperationContext,
  done: (result: GetResult) => void,
): void {
  const { key, waitMs, ifNoneMatch } = command;
  const attempt = (attempted: (result: ReadResult) => void) =>
    read({ ...command, headOnly: true }, caller, context, attempted);
  // Without a version to compare with, the caller waits until the key exists.
  const shouldWait = ({ type }: ReadResult) =>
    type === 'notModified' || (type === 'missing' && ifNoneMatch === null);
  // One change can wake thousands of readers, so they take turns to fetch a large value.
  const fetchValue = (head: GetResult): void => {
    const bytes = missingBytes(command, head);
    if (bytes === 0) return done(head);
    const interrupted = notAppliedOutcome('unavailable', 'the read was interrupted');
    if (waiter.isStopped) return done(interrupted);
    const start = (release: () => void) =>
      read(command, caller, context, (result) => {
        release();
        done({ ...result, waitedMs: head.waitedMs });
      });
    const withdraw = context.bulk.submit({ client: caller.memory.client, cost: () => bytes, start });
    if (withdraw === undefined) return;
    caller.onRevoked(() => {
      if (withdraw()) done(interrupted);
    });
  };
  const waiter = new KeyChangeWaiter({ key, waitMs, attempt, shouldWait, done: fetchValue }, context, caller);
  waiter.start();
}

/** Reads the key and its expiry time atomically, in a read-only transaction. */
function readWithExpiry(
  command: GetCommand,
  caller: Caller,
  context: OperationContext,
  done: (result: ReadResult) => void,
): void {
  const transaction = buildTtlReadTransaction(command.key, [command.key]);
  const submit = (headOnly: boolean, submitted: typeof done) => {
    const operation = { ...encodeTransactionWrite(transaction, '', context.limits), headOnly };
    context.write(caller, operation, (outcome) =>
      submitted(evaluateReadConditions(command, stateOf(outcome))),
    );
  };
  if (command.ifMatch === null && command.ifNoneMatch === null) submit(false, done);
  else submit(true, (result) => (result.type === 'found' ? submit(false, done) : done(result)));
}

function stateOf(outcome: WriteOutcome): KeyState {
  if (outcome.type === 'notApplied') return outcome;
  const { rows: [row] = [], results } = decodeTransactionOutcome(outcome) ?? {};
  if (row === undefined) return notAppliedOutcome('unavailable', 'the primary did not respond');
  const { version, contentType, value } = row;
  if (version === null) return { type: 'missing', staleMs: null };
  const expiresInMs = resultsOfType('readTtl', results)[0]?.expiresInMs ?? null;
  const metadata = expiresInMs === null ? { staleMs: null } : { staleMs: null, expiresInMs };
  return { type: 'found', row: { version, contentType, value }, valueBytes: value.length, ...metadata };
}
