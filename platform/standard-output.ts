/**
 * The queue through which log entries and audit records reach standard output, in order and in whole lines. A reader
 * that stalls does not block the process. Callers limit the backlog.
 *
 * Neither `process.stdout` nor pino's destination can finish a partial write at exit within a time limit.
 */
import { Buffer } from 'node:buffer';
import { writeSync } from 'node:fs';

/** Delay before the next attempt in milliseconds, if a pipe is full and after other errors, such as a full disk. */
const retryMs = { blocked: 10, failed: 1_000 };
/** Time for which an exiting process waits for the reader, in milliseconds. */
const exitTimeoutMs = 2_000;

class StandardOutput {
  /** Bytes that were accepted and are not written yet. */
  backlogBytes = 0;
  /** The first access to `process.stdout` makes a pipe or socket non-blocking. */
  private readonly descriptor = process.stdout.fd;
  private readonly lines: string[] = [];
  private chunk = Buffer.alloc(0);
  private retry: NodeJS.Timeout | undefined;

  constructor() {
    process.on('exit', () => {
      const deadline = performance.now() + exitTimeoutMs;
      while (this.flush() === 'blocked' && performance.now() < deadline)
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    });
  }

  /** Queues a line. The lines of one event loop iteration share a write. */
  write(line: string): void {
    if (this.backlogBytes === 0) setImmediate(() => this.flush());
    this.backlogBytes += Buffer.byteLength(line);
    this.lines.push(line);
  }

  /** Writes as much as possible without waiting, and schedules a retry for the rest. */
  flush(): 'done' | keyof typeof retryMs {
    clearTimeout(this.retry);
    try {
      while (this.backlogBytes > 0) {
        if (this.chunk.length === 0) this.chunk = Buffer.from(this.lines.splice(0).join(''));
        const bytes = writeSync(this.descriptor, this.chunk);
        this.chunk = this.chunk.subarray(bytes);
        this.backlogBytes -= bytes;
      }
      return 'done';
    } catch (error) {
      const outcome = (error as NodeJS.ErrnoException).code === 'EAGAIN' ? 'blocked' : 'failed';
      this.retry = setTimeout(() => this.flush(), retryMs[outcome]).unref();
      return outcome;
    }
  }
}

let output: StandardOutput | undefined;

/** Returns the queue of this process. */
export function standardOutput(): StandardOutput {
  return (output ??= new StandardOutput());
}
