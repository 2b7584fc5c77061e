/**
 * Queue of log commands waiting for the disk, grouped in submission order into batches of one transaction
 * each.
 */
import type {
  LogWriterCommand,
  LogWriterResult,
} from '../../../core/protocol/messages/log-writer-command.js';

export interface LogBatch {
  commands: LogWriterCommand[];
  /**
   * The callers whose commands are in this batch, in submission order. `count` is the number of commands that
   * a caller submitted, and `done` receives their results.
   */
  submitted: { count: number; done: (results: LogWriterResult[]) => void }[];
  bytes: number;
  /**
   * Callbacks that read from the log. They run after this batch of writes has been committed and before the
   * next batch is.
   */
  reads: (() => void)[];
}

/**
 * Number of log commands at which a batch (one transaction) is full, so that later commands start a new
 * batch. Commands that are submitted together are never split, so a batch can exceed this number.
 */
const maxBatchCommands = 4_096;
const maxBatchBytes = 8 * 1024 * 1024;
/**
 * Fixed overhead in bytes that each log command adds to the size of its batch, on top of the log entries that
 * it contains.
 */
const commandBytes = 64;

export class LogBatchQueue {
  private readonly waiting: LogBatch[] = [];
  private due = false;
  /** Total size of all queued batches. */
  bytes = 0;

  add(commands: readonly LogWriterCommand[], done: (results: LogWriterResult[]) => void): void {
    const last = this.waiting.at(-1);
    const batch = last !== undefined && isOpen(last) ? last : this.startBatch();
    let bytes = commandBytes * commands.length;
    for (const command of commands) {
      batch.commands.push(command);
      if (command.type === 'append' || command.type === 'sync')
        for (const entry of command.entries) bytes += entry.bytes.length;
    }
    batch.submitted.push({ count: commands.length, done });
    batch.bytes += bytes;
    this.bytes += bytes;
  }

  /**
   * Queues a read that runs after all earlier commands are committed. Later commands still join the batch,
   * because otherwise each read would add a sync to the wait of every later write.
   */
  addRead(read: () => void): void {
    (this.waiting.at(-1) ?? this.startBatch()).reads.push(read);
  }

  private startBatch(): LogBatch {
    const batch: LogBatch = { commands: [], submitted: [], bytes: 0, reads: [] };
    this.waiting.push(batch);
    return batch;
  }

  /**
   * Marks the queued batches of log commands as ready to be committed. Until this is called, `take` returns
   * null, so that more commands can join a batch.
   */
  flush(): void {
    this.due = this.waiting.length > 0;
  }

  /**
   * Dequeues the oldest batch of log commands, to be committed. Returns null if the queue is empty or `flush`
   * has not marked it as ready.
   */
  take(): LogBatch | null {
    const batch = this.due ? this.waiting.shift() : undefined;
    if (this.waiting.length === 0) this.due = false;
    if (batch === undefined) return null;
    this.bytes -= batch.bytes;
    return batch;
  }
}

function isOpen({ commands, bytes }: LogBatch): boolean {
  return commands.length < maxBatchCommands && bytes < maxBatchBytes;
}
