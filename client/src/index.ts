/** Public API of `@kvorum/client`. */
export { batch } from './operations/batch.js';
export type { BatchOperation, BatchResult } from './operations/batch.js';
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
export { increment } from './operations/counter.js';
export type { IncrementOptions } from './operations/counter.js';
export { deadLetters, redrive } from './operations/dead-letters.js';
export type { DeadLetter, Redriven, RedriveOptions } from './operations/dead-letters.js';
export { deleteKeys } from './operations/delete-keys.js';
export type { DeleteKeysOptions } from './operations/delete-keys.js';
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
export { exportKeys } from './operations/export-keys.js';
export type { ExportOptions } from './operations/export-keys.js';
export type { Fetch } from './transport/fetch.js';
export { history, undo } from './operations/history.js';
export type { HistoryEntry, UndoOptions, UndoResult } from './operations/history.js';
export { explain, inspect, whoami } from './operations/inspect.js';
export type { Identity, InspectedEntry, InspectOptions, Placement } from './operations/inspect.js';
export { importKeys } from './operations/import-keys.js';
export type { ImportOptions, ImportResult } from './operations/import-keys.js';
export { count, list, listKeys } from './operations/list.js';
export type { ListedKey, ListKeysOptions, ListOptions } from './operations/list.js';
export { withLock } from './recipes/lock.js';
export type { Lock, LockOptions } from './recipes/lock.js';
export { mirror } from './recipes/mirror.js';
export type { Mirror, MirrorOptions } from './recipes/mirror.js';
export { claim, enqueue, release } from './operations/queue.js';
export type {
  EnqueueOptions,
  ClaimedJob,
  ClaimOptions,
  Released,
  ReleaseOptions,
  RetryOptions,
} from './operations/queue.js';
export { renew } from './operations/renewal.js';
export type { RenewOptions } from './operations/renewal.js';
export type { StandardSchema } from './standard-schema.js';
export type { Token } from './transport/token-source.js';
export { transaction } from './recipes/transaction.js';
export type { Transaction } from './recipes/transaction.js';
export type { CallOptions } from './transport/transport.js';
export { verifyExport } from './operations/verify-export.js';
export type { Difference, VerifyOptions, VerifyResult } from './operations/verify-export.js';
export { watch, watchKeys } from './operations/watch.js';
export type { Change, KeyChange, Watch, WatchKeysOptions, WatchOptions } from './operations/watch.js';
export { consume } from './recipes/consume.js';
export type { FailedJob, Job, ConsumeOptions } from './recipes/consume.js';
