/** Compaction of a log that has outgrown its limit during a snapshot transfer. */
import { expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

/** Commits a write with follower `c`, and returns the position up to which a checkpoint compacts the log. */
function writeAndCompact(a: ScriptedWorker): number {
  const { log } = a.replica;
  a.write('key', new Uint8Array(1_000));
  a.settle();
  a.from('c', a.ackMessage(2, log.lastSeq));
  for (let step = 0; step < 3; step += 1) {
    a.pass(1_000);
    a.settle();
    for (const done of a.checkpoints.splice(0)) done([{ partition: 0, seq: log.appliedSeq }]);
  }
  return log.durable.baseSeq;
}

/** Returns a leader whose log ends at 9, and whose follower `b` has installed a snapshot of position 8. */
function afterSnapshot(): ScriptedWorker {
  const a = new ScriptedWorker(
    { lastSeq: 8, commitSeq: 8, appliedSeq: 8, baseSeq: 8 },
    { maxLogBytesPerPartition: 100 },
  );
  a.serve(2);
  a.from('b', a.reportMessage(2, {}));
  a.settle();
  expect(writeAndCompact(a)).toBe(8);
  a.from('b', a.ackMessage(2, 8));
  return a;
}

it('retains the entries after a snapshot until the follower has caught up once', () => {
  const a = afterSnapshot();
  expect(writeAndCompact(a)).toBe(8);
  a.from('b', a.ackMessage(2, 9));
  expect(writeAndCompact(a)).toBe(9);
  expect(a.copiesOpened).toBe(1);
  a.from('b', a.ackMessage(2, 11));
  expect(writeAndCompact(a)).toBe(12);
});

it.each<[string, (a: ScriptedWorker) => void]>([
  ['the follower disconnects', (a) => a.worker.peerDisconnected('b')],
  [
    'the logs exceed their share of the disk',
    (a) => a.diskMeasured({ freeBytes: 5e11, keptInLogBytes: 2e11 }),
  ],
])('stops retaining them if %s', (_name, change) => {
  const a = afterSnapshot();
  change(a);
  expect(writeAndCompact(a)).toBe(10);
});
