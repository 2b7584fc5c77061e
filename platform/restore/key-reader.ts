/**
 * Reads the keys of a backup for import into a running cluster. The reading happens in a child process. It
 * sends exactly one response per request, so it is never more than one batch ahead of the consumer.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { giveWay } from '../give-way.js';

/** A restored row, in the format that `/v1/import` accepts. */
export interface ReturnedRow {
  key: string;
  value?: string;
  valueBase64?: string;
  contentType?: string;
  /** Remaining TTL in seconds. */
  ttl?: number;
  /** The owner key, whose deletion cascades to this key. */
  owner?: string;
  /** The time at which a delayed job becomes available, in RFC 3339 format. */
  notBefore?: string;
}

export interface KeyReaderTask {
  /** The backup target, in its command-line form or parsed. */
  target: string | TargetSpec;
  /** ID of the source cluster; may be '' if the target has backups of only one cluster. */
  store: string;
  /** The cluster to use if `store` is empty and the target has backups of this cluster. */
  defaultStore?: string;
  /** Selects the recovery point as a full restore does, instead of by the rules of a prefix restore. */
  isFullRestore?: boolean;
  /**
   * Verifies the hashes of all required files before the first key is returned, so that corruption cannot
   * cause a partial restore.
   */
  checksFirst?: boolean;
  /** Backup ID; '' selects the latest complete backup. */
  backup: string;
  /** Target time for point-in-time recovery, or null. The latest recovery point at or before it is used. */
  atMs: number | null;
  /** Only keys with this prefix are read. */
  prefix: string;
  /** Number of partitions to skip because they have already been restored. */
  from: number;
  /** Directory in which the reader creates its temporary directory. */
  workFolder: string;
}

export type ToKeyReader = { type: 'begin'; task: KeyReaderTask } | { type: 'next' };

export interface FoundSource {
  /** The backup ID. */
  id: string;
  clusterId: string;
  /** The recovery point; null if the backup has no consistent cut. */
  instantMs: number | null;
  /** The directory of the backup within the target. */
  folder: string;
  /** Whether the log archive is replayed on top of the backup. */
  hasLog: boolean;
  /** Number of partitions to read. */
  partitions: number;
}

/** One batch of restored rows. */
export interface KeyPart {
  rows: ReturnedRow[];
  /** Number of partitions that are complete after this batch. */
  done: number;
  /** Number of keys skipped since the previous batch because they have expired. */
  ended: number;
}

export type FromKeyReader =
  | { type: 'found'; found: FoundSource }
  | { type: 'part'; part: KeyPart }
  | { type: 'over' }
  /** `mayPass` indicates a transient failure that can be retried. */
  | { type: 'failed'; reason: string; mayPass: boolean };

/** The backup cannot be read. The message is meant for the user. */
export class KeyReaderFailure extends Error {
  override readonly name = 'KeyReaderFailure';

  constructor(
    message: string,
    /** Whether the failure is transient, so that a retry may succeed. */
    readonly mayPass: boolean,
  ) {
    super(message);
  }
}

type Answer = Exclude<FromKeyReader, { type: 'failed' }>;

export class KeyReader {
  private readonly child: ChildProcess;
  private coming: Promise<Answer> | null = null;

  /**
   * Starts the reader process.
   *
   * @param program - Path of `node/restore/key-reader.js`, which the standalone CLI package does not include.
   */
  constructor(program: string) {
    this.child = fork(program, [], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    giveWay(this.child.pid);
  }

  /**
   * Selects and opens the backup.
   *
   * @throws KeyReaderFailure if it cannot be read.
   */
  async begin(task: KeyReaderTask): Promise<FoundSource> {
    const answer = await this.ask({ type: 'begin', task });
    if (answer.type === 'found') return answer.found;
    throw new KeyReaderFailure('The program that reads the backup answered something else.', false);
  }

  /**
   * Returns the next batch, or null after the last one.
   *
   * @throws KeyReaderFailure if the backup cannot be read.
   */
  async next(): Promise<KeyPart | null> {
    const answer = await (this.coming ?? this.ask({ type: 'next' }));
    this.coming = null;
    if (answer.type !== 'part') return null;
    // Prefetch the next batch while the caller writes this one.
    this.coming = this.ask({ type: 'next' });
    this.coming.catch(() => undefined);
    return answer.part;
  }

  private ask(message: ToKeyReader): Promise<Answer> {
    const { child } = this;
    return new Promise((resolve, reject) => {
      const heard = (answer: unknown) => {
        child.off('exit', ended).off('error', failed);
        const told = answer as FromKeyReader;
        if (told.type === 'failed') reject(new KeyReaderFailure(told.reason, told.mayPass));
        else resolve(told);
      };
      const fail = (reason: string) => {
        child.off('message', heard).off('exit', ended).off('error', failed);
        reject(new KeyReaderFailure(`The program that reads the backup has ended: ${reason}.`, true));
      };
      const ended = (code: number | null, signal: string | null) => fail(signal ?? `code ${code ?? 0}`);
      const failed = (error: Error) => fail(error.message);
      child.once('message', heard).once('exit', ended).once('error', failed);
      if (child.connected) child.send(message, () => undefined);
      else fail('it is not there any more');
    });
  }

  /** Disconnects from the reader process, which then deletes its temporary files and exits. */
  end(): void {
    if (this.child.connected) this.child.disconnect();
  }
}
