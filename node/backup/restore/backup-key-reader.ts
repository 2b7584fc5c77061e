/**
 * Reads keys from a backup by sending requests to a child process (`key-reader-child.ts`). The child sends
 * exactly one response per request, so it is never more than one batch ahead of the caller.
 */
import type {
  SelectedBackupInfo,
  BackupKeyReadRequest,
} from '../../../backup/read/backup-key-batch-reader.js';
import { KeyReaderError, type RestoredRowBatch } from '../../../backup/restore-keys.js';
import { createChildProcessStarter } from '../child-process-starter.js';

/** Prefix of the directory into which the child process downloads backup files. */
export const keyReaderDirectoryPrefix = 'kvorum-keys-';

export type BackupKeyReaderRequest = { type: 'begin'; task: BackupKeyReadRequest } | { type: 'next' };

export type BackupKeyReaderResponse =
  | { type: 'found'; found: SelectedBackupInfo }
  | { type: 'part'; batch: RestoredRowBatch }
  | { type: 'over' }
  /**
   * Reports that the child process failed to read the backup. `isTransient` is true if the error is
   * temporary, so that a retry may succeed.
   */
  | { type: 'failed'; reason: string; isTransient?: boolean };

const startReader = createChildProcessStarter<BackupKeyReaderResponse>('key-reader');

export class BackupKeyReader {
  private readonly child = startReader(
    (message) => this.onResponse(message),
    (reason) => this.onExit(reason),
  );
  private onResponse: (response: BackupKeyReaderResponse) => void = () => undefined;
  /**
   * Failure response that is returned for every request once the child process has exited. Null while it is
   * running.
   */
  private exitResponse: BackupKeyReaderResponse | null = null;
  private prefetched: Promise<BackupKeyReaderResponse> | null = null;

  /**
   * Selects and opens the backup. The child creates a temporary directory in `task.workDirectory`.
   *
   * @throws KeyReaderError if the backup cannot be read.
   */
  async begin(task: BackupKeyReadRequest): Promise<SelectedBackupInfo> {
    const response = await this.request({ type: 'begin', task });
    if (response.type !== 'found') throw toReaderError(response);
    return response.found;
  }

  /**
   * Returns the next batch, or null after the last one.
   *
   * @throws KeyReaderError if the backup cannot be read.
   */
  async next(): Promise<RestoredRowBatch | null> {
    const response = await (this.prefetched ?? this.request({ type: 'next' }));
    if (response.type === 'over') return null;
    if (response.type !== 'part') throw toReaderError(response);
    // Read the next batch while the caller writes this one.
    this.prefetched = this.request({ type: 'next' });
    return response.batch;
  }

  /**
   * Stops the child process that reads keys from the backup. The process deletes its temporary files as it
   * exits. A request that is still waiting for its response fails.
   */
  end(): void {
    this.child.end();
    this.onExit('stopped by the worker');
  }

  private request(message: BackupKeyReaderRequest): Promise<BackupKeyReaderResponse> {
    if (this.exitResponse !== null) return Promise.resolve(this.exitResponse);
    return new Promise((resolve) => {
      this.onResponse = resolve;
      this.child.send(message);
    });
  }

  private onExit(reason: string): void {
    const message = `The backup reader process exited: ${reason}.`;
    this.exitResponse = { type: 'failed', reason: message, isTransient: true };
    this.onResponse(this.exitResponse);
  }
}

function toReaderError(response: BackupKeyReaderResponse): KeyReaderError {
  return response.type === 'failed'
    ? new KeyReaderError(response.reason, response.isTransient === true)
    : new KeyReaderError(`Unexpected response from the backup reader process: ${response.type}.`, false);
}
