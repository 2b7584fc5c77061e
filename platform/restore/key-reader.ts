/**
 * The keys of a backup for those who write them into a store. They are read by a program of its own, started
 * here: it answers each message with one, so it is never more than one part ahead of those who write.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { giveWay } from '../give-way.js';

/** As `/v1/import` takes it. */
export interface ReturnedRow {
  key: string;
  value?: string;
  base64?: string;
  type?: string;
  /** Seconds that it has left. */
  ttl?: number;
  /** The key that it ends with. */
  with?: string;
  /** The end of the delay of a job, in RFC 3339 format. */
  notBefore?: string;
}

export interface KeyReaderTask {
  /** As a person writes it, or as a program has it. */
  target: string | TargetSpec;
  /** The cluster that was backed up; '' where the target has backups of one alone. */
  store: string;
  /** The cluster to use if `store` is empty and the target has backups of this cluster. */
  defaultStore?: string;
  /** Selects the recovery point as a full restore does, instead of by the rules of a prefix restore. */
  isFullRestore?: boolean;
  /**
   * Hashes all needed files before the first key is returned, so that damage cannot cause a partial restore.
   */
  checksFirst?: boolean;
  /** Name of the backup; '' for the newest that is whole. */
  backup: string;
  /** Not null: the store as it was then, or as shortly before as there is a backup. */
  atMs: number | null;
  /** What the keys begin with. */
  prefix: string;
  /** So many partitions of the backup were done before. */
  from: number;
  /** Where it puts files while it reads them, in a folder of their own. */
  workFolder: string;
}

export type ToKeyReader = { type: 'begin'; task: KeyReaderTask } | { type: 'next' };

export interface FoundSource {
  /** Of the backup. */
  id: string;
  clusterId: string;
  /** The instant that it shows; null if it shows none. */
  instantMs: number | null;
  /** The directory of the backup within the target. */
  folder: string;
  /** Whether the log archive is replayed on top of the backup. */
  hasLog: boolean;
  /** That have to be read. */
  partitions: number;
}

export interface KeyPart {
  rows: ReturnedRow[];
  /** So many partitions are over with these. */
  done: number;
  /** Keys whose time is over by now, since the part before. */
  ended: number;
}

export type FromKeyReader =
  | { type: 'found'; found: FoundSource }
  | { type: 'part'; part: KeyPart }
  | { type: 'over' }
  /** `mayPass`: it can be tried again as it is. */
  | { type: 'failed'; reason: string; mayPass: boolean };

/** Why the backup cannot be read, as a sentence. */
export class KeyReaderFailure extends Error {
  override readonly name = 'KeyReaderFailure';

  constructor(
    message: string,
    /** It can be tried again as it is. */
    readonly mayPass: boolean,
  ) {
    super(message);
  }
}

type Answer = Exclude<FromKeyReader, { type: 'failed' }>;

export class KeyReader {
  private readonly child: ChildProcess;
  private coming: Promise<Answer> | null = null;

  /** `program`: `node/restore/key-reader.js`, which the package of the command line alone lacks. */
  constructor(program: string) {
    this.child = fork(program, [], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    giveWay(this.child.pid);
  }

  /** @throws KeyReaderFailure, as all of these do */
  async begin(task: KeyReaderTask): Promise<FoundSource> {
    const answer = await this.ask({ type: 'begin', task });
    if (answer.type === 'found') return answer.found;
    throw new KeyReaderFailure('The program that reads the backup answered something else.', false);
  }

  /** Null if that was all. */
  async next(): Promise<KeyPart | null> {
    const answer = await (this.coming ?? this.ask({ type: 'next' }));
    this.coming = null;
    if (answer.type !== 'part') return null;
    // Read while this one is written.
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

  /** It removes its files, and ends. */
  end(): void {
    if (this.child.connected) this.child.disconnect();
  }
}
