/** The contract between an operation and the primary that executes it. */
import type { JobSummary } from '../protocol/model/job-records.js';
import type { Row, Version } from '../protocol/model/operation.js';
import type {
  OperationOf,
  OperationType,
  Rejection,
  ResultOf,
  TransactionOperation,
} from '../protocol/model/transaction-operations.js';
import type { WriteClass } from '../protocol/model/write-class.js';
import type { Change } from '../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../protocol/wire/log-entry.js';

/** The behavior of one type of operation. All methods are pure. */
export interface OperationDefinition<Type extends OperationType> {
  /** Returns the keys that `evaluate` reads. The primary loads only these. */
  readSet(operation: OperationOf<Type>): KeyRead[];
  /** What `evaluate` reads from the job index, for the queue that the operation's key names. */
  indexRead?: keyof IndexReads;
  /** Returns the locks that the operation takes in a cross-partition transaction, and otherwise waits for. */
  locks(operation: OperationOf<Type>, heads?: IndexReads['head']): OperationLocks;
  evaluate(operation: OperationOf<Type>, view: KeyView): Evaluation<Type> | Rejection;
  /** Returns whether the operation may be part of a cross-partition transaction. Default: false. */
  isValidAcrossPartitions?(operation: OperationOf<Type>): boolean;
  /** Returns a smaller result to store for retries. Default: the whole result is stored. */
  toStoredResult?(result: ResultOf<Type>): ResultOf<Type>;
  /** Determines how full a disk may be to accept the operation; `read` if it changes nothing. Default: `put`. */
  writeClass?: WriteClass | 'read';
  /** True if a rejection can return the key's value, so that memory must be reserved for it. */
  rejectsWithValue?: true;
}

/** A key and how much of its row is needed. `metadata` is the row without its value and content type. */
export interface KeyRead {
  key: Uint8Array;
  need: 'existence' | 'metadata' | 'value';
}

/** Locks on data keys. */
export interface OperationLocks {
  shared?: Uint8Array[];
  exclusive?: Uint8Array[];
  /** Queues whose writers the operation waits for, if they held their locks when it arrived. */
  queues?: string[];
}

/** The results of a transaction's reads from the job index, by queue name. */
export interface IndexReads {
  /**
   * The key of the first ready job, whose row is added to the read set. `preparedAhead` is an earlier job that an
   * open transaction is about to create. A queue without ready jobs has no entry.
   */
  head: Map<string, { job: string; preparedAhead: string | undefined }>;
  /** An upper bound for the job numbers, including those of open transactions. */
  tail: Map<string, number>;
  /** Also has an entry for the dead-letter queue. */
  summary: Map<string, JobSummary>;
}

export interface Evaluation<Type extends OperationType> {
  changes: Change[];
  result: ResultOf<Type>;
}

/** The state of a partition as of its latest log entry. Keys are `toKeyString` strings. */
export interface PartitionState {
  /** The log time of the next entry, in milliseconds. */
  readonly logTime: number;
  /** The version of the next entry. */
  readonly version: Version;
  get(key: string): Row | null;
  /** Returns whether a cross-partition transaction has locked a key. */
  isLocked(key: string): boolean;
  readonly index: IndexReads | undefined;
}

/** The keys of a partition as the operations of one transaction see them. */
export class KeyView {
  readonly logTime: number;
  /** The version that the written keys will have. */
  readonly version: Version;
  /** The changes of the earlier operations. */
  readonly changes: Change[] = [];
  /** The job number that the transaction last assigned in each queue, by queue name. */
  readonly jobNumbers = new Map<string, number>();
  private operationKeys: ReadonlySet<string> | undefined;

  constructor(
    readonly partition: PartitionState,
    private readonly operations: readonly TransactionOperation[],
  ) {
    this.logTime = partition.logTime;
    this.version = partition.version;
  }

  /** Returns the row that a key of the read set had before the transaction, or null if it was absent. */
  get(key: Uint8Array): Row | null {
    return this.partition.get(toKeyString(key));
  }

  /** Returns whether a generated key cannot be used, because it is locked or another operation has it. */
  isReserved(text: string): boolean {
    this.operationKeys ??= new Set(this.operations.map(({ key }) => toKeyString(key)));
    return this.operationKeys.has(text) || this.partition.isLocked(text);
  }
}

export function readMetadataOf({ key }: { key: Uint8Array }): KeyRead[] {
  return [{ key, need: 'metadata' }];
}

export function readValue(key: Uint8Array): KeyRead {
  return { key, need: 'value' };
}

export function lockKey({ key }: { key: Uint8Array }): OperationLocks {
  return { exclusive: [key] };
}
