/** Admission of writes under a low `maxUncommittedBytes`. */
import { expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

it('a primary accepts a single write that is larger than its limit on uncommitted data, but then rejects the next write', () => {
  const worker = new ScriptedWorker({}, { maxUncommittedBytes: 40 });
  worker.serve(2);
  const lastSeq = worker.replica.log.lastSeq;
  expect(worker.write('first', new Uint8Array(100))).toEqual([]);
  worker.settle();
  expect(worker.replica.log.lastSeq).toBe(lastSeq + 1);
  expect(worker.write('second')).toMatchObject([{ type: 'notApplied', reason: 'overloaded' }]);
});
