import { describe, expect, it } from '@jest/globals';
import { readEntryTimestamp } from '../../../core/protocol/wire/log-entry.js';
import { defaultLimits } from '../../../core/limits.js';
import { entry, ScriptedWorker } from './harness.js';

/** Log time that the `entry` fixture gives every entry. */
const entryTime = 1;

/** Writes a key and returns the log time of the resulting entry. */
function timeOfWrite(worker: ScriptedWorker): number {
  worker.write('key');
  const [latest] = worker.replica.log.tail.slice(-1);
  return latest === undefined ? NaN : readEntryTimestamp(latest);
}

describe('the clock that timestamps log entries', () => {
  it('starts at the wall clock time and ignores later wall clock jumps', () => {
    const worker = new ScriptedWorker();
    worker.serve(2);
    const first = timeOfWrite(worker);
    expect(first).toBe(1_700_000_000_000 + worker.now);
    worker.suspendedMs = 3_600_000;
    worker.pass(1_000);
    expect(timeOfWrite(worker)).toBe(first + 1_000);
    worker.suspendedMs = -3_600_000;
    worker.pass(1_000);
    expect(timeOfWrite(worker)).toBe(first + 2_000);
  });

  it('continues after a failover from the last entry’s timestamp plus the time since that entry was received', () => {
    const worker = new ScriptedWorker();
    worker.pass(60_000);
    worker.from(
      'b',
      worker.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 1, entries: [entry(1, 1)] }),
    );
    worker.settle();
    worker.pass(3_000);
    worker.serve(2);
    expect(timeOfWrite(worker)).toBe(entryTime + 3_000);
  });

  it('continues after a restart from the last entry’s timestamp plus the time since startup', () => {
    const tail = [entry(1, 1), entry(1, 2)];
    const worker = new ScriptedWorker({ lastSeq: 2, tail });
    worker.pass(5_000);
    worker.serve(2);
    expect(timeOfWrite(worker)).toBe(entryTime + 5_000);
  });

  it('continues from the time stored in the table when the log is empty', () => {
    const inTable = { baseSeq: 2, lastSeq: 2, appliedSeq: 2, commitSeq: 2, appliedLogTime: 7_000 };
    const worker = new ScriptedWorker(inTable);
    worker.pass(1_000);
    worker.serve(2);
    expect(timeOfWrite(worker)).toBe(8_000);
  });

  it('does not jump forward when the process was paused for a long time', () => {
    const worker = new ScriptedWorker();
    worker.serve(2);
    const first = timeOfWrite(worker);
    worker.now += 3_600_000;
    expect(timeOfWrite(worker) - first).toBeLessThanOrEqual(10 * defaultLimits.tickIntervalMs);
  });
});
