import { describe, expect, it } from '@jest/globals';
import { LogBatchQueue } from '../../../node/storage/log/log-batches.js';
import { LogCheckpoints } from '../../../node/storage/log/log-checkpoints.js';
import { append, entries, entry } from '../local-store/entries.js';

const nothing = () => undefined;

describe('LogBatchQueue', () => {
  it('returns no batch until it is flushed', () => {
    const batches = new LogBatchQueue();
    batches.add([append(1, 1, entries(1, 1, 1))], nothing);
    expect(batches.take()).toBeNull();
    batches.flush();
    batches.add([append(1, 1, entries(1, 2, 3))], nothing);
    expect(batches.take()?.commands).toHaveLength(2);
    expect(batches.bytes).toBe(0);
    batches.add([append(1, 1, entries(1, 4, 4))], nothing);
    expect(batches.take()).toBeNull();
  });

  it('limits a batch by command count and size, and preserves the order', () => {
    const batches = new LogBatchQueue();
    for (let index = 0; index < 5_000; index += 1) batches.add([append(index, 1, [])], nothing);
    const large = { value: 'x'.repeat(3 * 1024 * 1024) };
    for (let seq = 1; seq <= 4; seq += 1)
      batches.add([append(9_000 + seq, 1, [entry(1, seq, large)])], nothing);
    batches.flush();
    const taken: number[][] = [];
    for (let batch = batches.take(); batch !== null; batch = batches.take()) {
      taken.push(batch.commands.map((command) => ('partition' in command ? command.partition : -1)));
    }
    expect(taken.map(({ length }) => length)).toEqual([4_096, 5_000 - 4_096 + 3, 1]);
    expect(taken.flat()).toEqual([
      ...Array.from({ length: 5_000 }, (_, at) => at),
      9_001,
      9_002,
      9_003,
      9_004,
    ]);
    expect(batches.bytes).toBe(0);
  });

  it('does not split a batch at a read', () => {
    const batches = new LogBatchQueue();
    for (let seq = 1; seq <= 3; seq += 1) {
      batches.addRead(nothing);
      batches.add([append(1, 1, entries(1, seq, seq))], nothing);
    }
    batches.flush();
    const batch = batches.take();
    expect([batch?.commands.length, batch?.reads.length, batches.take()]).toEqual([3, 3, null]);
  });
});

describe('LogCheckpoints (schedules SQLite WAL checkpoints of the log file)', () => {
  it('requests a background checkpoint each time the WAL has grown by a threshold amount', () => {
    let moves = 0;
    const checkpoints = new LogCheckpoints(100_000, () => (moves += 1));
    for (let commit = 0; commit < 30; commit += 1) checkpoints.onCommit(1);
    expect([moves, checkpoints.mustFinish]).toEqual([1, false]);
    checkpoints.onBackgroundDone();
    expect(checkpoints.mustFinish).toBe(true);
    checkpoints.onFinished(true);
    expect(checkpoints.mustFinish).toBe(false);
    for (let commit = 0; commit < 11; commit += 1) checkpoints.onCommit(1);
    expect(moves).toBe(1);
    for (let commit = 0; commit < 3; commit += 1) checkpoints.onCommit(1);
    expect(moves).toBe(2);
  });

  it('requests no new checkpoint until the previous one is finished', () => {
    let moves = 0;
    const checkpoints = new LogCheckpoints(100_000, () => (moves += 1));
    for (let commit = 0; commit < 15; commit += 1) checkpoints.onCommit(1);
    checkpoints.onBackgroundDone();
    checkpoints.onCommit(1);
    expect(moves).toBe(1);
  });

  it('retries a checkpoint sooner than usual if a reader blocked it', () => {
    let moves = 0;
    const checkpoints = new LogCheckpoints(100_000, () => (moves += 1));
    for (let commit = 0; commit < 15; commit += 1) checkpoints.onCommit(1);
    checkpoints.onBackgroundDone();
    checkpoints.onFinished(false);
    for (let commit = 0; commit < 8; commit += 1) checkpoints.onCommit(1);
    expect(moves).toBe(2);
    for (let commit = 0; commit < 100; commit += 1) checkpoints.onCommit(1);
    expect(checkpoints.mustFinish).toBe(true);
  });
});
