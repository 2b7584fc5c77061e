/**
 * The worker's side of the child process that reads keys from a backup. The child sends exactly one response
 * per request, so it is never more than one batch ahead of the consumer.
 */
import type { SelectedSource, KeyReaderTask } from '../../../backup/read/key-source.js';
import { KeyReaderFailure, type KeyPart } from '../../../backup/restore-keys.js';
import { startChild } from '../supervisor.js';

export type ToKeyReader = { type: 'begin'; task: KeyReaderTask } | { type: 'next' };

export type FromKeyReader =
  | { type: 'found'; found: SelectedSource }
  | { type: 'part'; part: KeyPart }
  | { type: 'over' }
  /** `mayPass` indicates a transient failure that can be retried. */
  | { type: 'failed'; reason: string; mayPass?: boolean };

export class KeyReader {
  private readonly child = startChild(
    'key-reader',
    (message) => this.onResponse(message as FromKeyReader),
    (reason) => this.onExit(reason),
  );
  private onResponse: (response: FromKeyReader) => void = () => undefined;
  /** The response to every request after the child has exited. */
  private exitResponse: FromKeyReader | null = null;
  private prefetched: Promise<FromKeyReader> | null = null;

  /**
   * Selects and opens the backup. The child creates a temporary directory in `task.workFolder`.
   *
   * @throws KeyReaderFailure if the backup cannot be read.
   */
  async begin(task: KeyReaderTask): Promise<SelectedSource> {
    const response = await this.request({ type: 'begin', task });
    if (response.type !== 'found') throw toFailure(response);
    return response.found;
  }

  /**
   * Returns the next batch, or null after the last one.
   *
   * @throws KeyReaderFailure if the backup cannot be read.
   */
  async next(): Promise<KeyPart | null> {
    const response = await (this.prefetched ?? this.request({ type: 'next' }));
    if (response.type === 'over') return null;
    if (response.type !== 'part') throw toFailure(response);
    // Read the next batch while the caller writes this one.
    this.prefetched = this.request({ type: 'next' });
    return response.part;
  }

  /** Stops the child, which deletes its temporary files. A pending request fails. */
  end(): void {
    this.child.end();
    this.onExit('stopped by the worker');
  }

  private request(message: ToKeyReader): Promise<FromKeyReader> {
    if (this.exitResponse !== null) return Promise.resolve(this.exitResponse);
    return new Promise((resolve) => {
      this.onResponse = resolve;
      this.child.send(message);
    });
  }

  private onExit(reason: string): void {
    this.exitResponse = {
      type: 'failed',
      reason: `The backup reader process exited: ${reason}.`,
      mayPass: true,
    };
    this.onResponse(this.exitResponse);
  }
}

function toFailure(response: FromKeyReader): KeyReaderFailure {
  return response.type === 'failed'
    ? new KeyReaderFailure(response.reason, response.mayPass === true)
    : new KeyReaderFailure(`Unexpected response from the backup reader process: ${response.type}.`, false);
}
