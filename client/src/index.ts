/** Public API of `@kvorum/client`. */
export { batch, type BatchOperation, type BatchResult } from './operations/batch.js';
export { bytes, json, text, type Codec } from './codecs.js';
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
export { connect, type ConnectOptions } from './connect.js';
export { increment, type IncrementOptions } from './operations/counter.js';
export { deadLetters, redrive } from './operations/dead-letters.js';
export type { DeadLetter, Redriven, RedriveOptions } from './operations/dead-letters.js';
export { deleteKeys, type DeleteKeysOptions } from './operations/delete-keys.js';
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
export type { ExportSource } from './operations/export-format.js';
export { exportKeys, type ExportOptions } from './operations/export-keys.js';
export type { Fetch } from './transport/fetch.js';
export { history, undo, type HistoryEntry, type UndoOptions, type UndoResult } from './operations/history.js';
export { explain, inspect, whoami } from './operations/inspect.js';
export type { Identity, InspectedEntry, InspectOptions, Placement } from './operations/inspect.js';
export { importKeys, type ImportOptions, type ImportResult } from './operations/import-keys.js';
export type { RangeOptions } from './operations/key-range.js';
export { count, list, listKeys } from './operations/list.js';
export type { ListedKey, ListKeysOptions, ListOptions, PageOptions } from './operations/list.js';
export { lease, type Lease, type LeaseOptions, type LeasePutOptions } from './recipes/lease.js';
export { withLock, type Lock, type LockOptions } from './recipes/lock.js';
export { mirror, type Mirror, type MirrorOptions } from './recipes/mirror.js';
export { claim, enqueue, queueStats, release } from './operations/queue.js';
export type {
  EnqueueOptions,
  QueueStats,
  ClaimedJob,
  ClaimOptions,
  Released,
  ReleaseOptions,
  RetryOptions,
} from './operations/queue.js';
export { renew, type RenewOptions } from './operations/renew-ttl.js';
export { snapshot } from './operations/snapshot.js';
export type { StandardSchema } from './standard-schema.js';
export type { Token } from './transport/token-source.js';
export { transaction, type Transaction, type TransactionOptions } from './recipes/transaction.js';
export type { CallOptions } from './transport/transport.js';
export { verifyExport } from './operations/verify-export.js';
export type { Difference, VerifyOptions, VerifyResult } from './operations/verify-export.js';
export { watch, watchKeys } from './operations/watch.js';
export type {
  Change,
  CommonWatchOptions,
  KeyChange,
  Watch,
  WatchKeysOptions,
  WatchOptions,
} from './operations/watch.js';
export { consume, type FailedJob, type Job, type ConsumeOptions } from './recipes/consume.js';
