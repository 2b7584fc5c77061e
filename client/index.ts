/** Public API of `@kvorum/client`. */
export { batch } from './batch.js';
export type { BatchOperation, BatchResult } from './batch.js';
export { bytes, json, text } from './codecs.js';
export type { Codec } from './codecs.js';
export type {
  Collection,
  DeleteOptions,
  Entry,
  ExpiryOptions,
  GetOptions,
  PutOptions,
  WriteResult,
  UpdateOptions,
  WriteOptions,
} from './collection.js';
export { connect } from './connect.js';
export type { ConnectOptions } from './connect.js';
export { increment } from './counter.js';
export type { IncrementOptions } from './counter.js';
export { deadLetters, redrive } from './dead-letters.js';
export type { DeadLetter, Redriven, RedriveOptions } from './dead-letters.js';
export { deleteKeys } from './delete-keys.js';
export type { DeleteKeysOptions } from './delete-keys.js';
export {
  AccessError,
  ConflictError,
  InvalidRequestError,
  InvalidValueError,
  KvorumError,
  LockLostError,
  LockTimeoutError,
  OutOfBoundsError,
  UnavailableError,
  UnknownOutcomeError,
  UnsupportedError,
} from './errors.js';
export type { Applied } from './errors.js';
export type { ExportSource } from './export-format.js';
export { exportKeys } from './export-keys.js';
export type { ExportOptions } from './export-keys.js';
export type { Fetch } from './fetch.js';
export { history, undo } from './history.js';
export type { HistoryEntry, UndoOptions, UndoResult } from './history.js';
export { explain, inspect, whoami } from './inspect.js';
export type { Identity, InspectedEntry, InspectOptions, Placement } from './inspect.js';
export { importKeys } from './import-keys.js';
export type { ImportOptions, ImportResult } from './import-keys.js';
export { count, list, listKeys } from './list.js';
export type { ListedKey, ListKeysOptions, ListOptions } from './list.js';
export { withLock } from './lock.js';
export type { Lock, LockOptions } from './lock.js';
export { mirror } from './mirror.js';
export type { Mirror, MirrorOptions } from './mirror.js';
export { claim, enqueue, release } from './queue.js';
export type {
  EnqueueOptions,
  ClaimedJob,
  ClaimOptions,
  Released,
  ReleaseOptions,
  RetryOptions,
} from './queue.js';
export { renew } from './renewal.js';
export type { RenewOptions } from './renewal.js';
export type { StandardSchema } from './standard-schema.js';
export type { Token } from './token-source.js';
export { transaction } from './transaction.js';
export type { Transaction } from './transaction.js';
export type { CallOptions } from './transport.js';
export { verifyExport } from './verify-export.js';
export type { Difference, VerifyOptions, VerifyResult } from './verify-export.js';
export { watch, watchKeys } from './watch.js';
export type { Change, KeyChange, Watch, WatchKeysOptions, WatchOptions } from './watch.js';
export { consume } from './consume.js';
export type { FailedJob, Job, ConsumeOptions } from './consume.js';
