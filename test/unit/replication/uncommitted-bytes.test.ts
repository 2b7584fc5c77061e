/** Admission of writes under a low `maxUncommittedBytes`. */
import { expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

it('a primary admits one write that exceeds the limit of uncommitted bytes, and rejects others until it is committed', () => {
  const worker = new ScriptedWorker({}, { maxUncommittedBytes: 40 });
  worker.serve(2);
  const lastSeq = worker.replica.log.lastSeq;
  expect(worker.write('first', new Uint8Array(100))).toEqual([]);
  worker.settle();
  expect(worker.replica.log.lastSeq).toBe(lastSeq + 1);
  expect(worker.write('second')).toMatchObject([{ type: 'notApplied', reason: 'overloaded' }]);
});
