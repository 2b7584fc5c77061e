/**
 * Wraps a storage thread: starts it, exchanges messages with it, and reports any failure or unexpected exit
 * as fatal. Errors cross the thread boundary by name and message.
 */
import { setFlagsFromString } from 'node:v8';
import { parentPort, Worker, type Transferable } from 'node:worker_threads';
import {
  DataLossError,
  FileLockedError,
  StoreIdentityMismatchError,
  StorageError,
  describeError,
} from './storage-error.js';
import type { Limits } from '../../core/limits.js';
import type { FileLockReason } from './lock-holders.js';
import type { StorageStats } from './storage-stats.js';

/** Size of each half of a storage thread's young generation. */
const semiSpaceMebibytes = 4;

/** The options that the stores of the log file and the table file have in common. */
export interface StoreFileOptions {
  limits: Limits;
  stats: StorageStats;
  /** Called when another process has locked the file. */
  onLocked: (file: string, reason: FileLockReason) => void;
  /** Called once on a fatal error. No further callbacks follow, and the process must exit. */
  onFailure: (error: Error) => void;
}

/** The message with which any storage thread reports a fatal error. */
export interface ThreadFailure {
  type: 'failure';
  name: string;
  message: string;
}

/** The first message of a thread that uses {@link serveThreadRequests}. */
const startedMessage = { type: 'started' } as const;

export function toThreadFailure(error: unknown): ThreadFailure {
  const name = error instanceof Error ? error.name : 'Error';
  const detail =
    error instanceof Error && name === 'AssertionError' ? (error.stack ?? '') : describeError(error);
  return { type: 'failure', name, message: detail };
}

/** Handles the requests of the calling storage thread. After an error, the thread reports it and exits. */
export function serveThreadRequests(handle: (request: never) => void): void {
  parentPort?.postMessage(startedMessage);
  parentPort?.on('message', (request) => {
    try {
      handle(request as never);
    } catch (error) {
      parentPort?.postMessage(toThreadFailure(error));
      parentPort?.close();
    }
  });
}

function failureError({ name, message }: ThreadFailure): Error {
  if (name === 'DataLossError') return new DataLossError(message);
  if (name === 'StoreIdentityMismatchError') return new StoreIdentityMismatchError(message);
  if (name === 'FileLockedError') return new FileLockedError(message);
  return new StorageError(name === 'StorageError' ? message : `${name}: ${message}`);
}

export class StorageThread<Request, Reply extends { type: string }> {
  /**
   * Resolves when the thread has sent its first message or has exited. Until then, neither the thread nor the
   * process may be stopped: better-sqlite3 aborts the process if a thread is stopped while it loads the addon.
   */
  readonly started: Promise<unknown>;
  private readonly thread: Worker;
  private ended = false;

  /**
   * Starts a storage thread.
   *
   * @param file - The thread's entry point, relative to this module.
   * @param onFailure - Called at most once, if the thread fails or exits unexpectedly. No replies follow it.
   */
  constructor(
    file: string,
    data: { workerData: unknown; transferList?: Transferable[] },
    onReply: (reply: Reply) => void,
    onFailure: (error: Error) => void,
  ) {
    // A thread would inherit the large young generation of the main thread, because command-line flags override
    // `resourceLimits`. Changing the flag does not affect a heap that already exists.
    setFlagsFromString(`--max-semi-space-size=${semiSpaceMebibytes}`);
    this.thread = new Worker(new URL(file, import.meta.url), data);
    this.started = new Promise((resolve) => this.thread.once('message', resolve).once('exit', resolve));
    const fail = (error: Error) => {
      if (this.ended) return;
      this.ended = true;
      onFailure(error);
    };
    this.thread.on('message', (message: Reply | ThreadFailure) => {
      if (this.ended || message.type === startedMessage.type) return;
      if (message.type === 'failure') fail(failureError(message as ThreadFailure));
      else onReply(message as Reply);
    });
    this.thread.on('error', (error) =>
      fail(new StorageError(`a storage thread failed: ${describeError(error)}`)),
    );
    this.thread.on('exit', (code) => fail(new StorageError(`a storage thread exited with code ${code}`)));
  }

  post(request: Request, transferList: readonly Transferable[] = []): void {
    if (!this.ended) this.thread.postMessage(request, transferList);
  }

  /** Terminates the thread. Call it after the last response has arrived. */
  async end(): Promise<void> {
    this.ended = true;
    await this.started;
    await this.thread.terminate();
  }
}
