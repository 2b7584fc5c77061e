import { afterEach, expect, it } from '@jest/globals';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { entry, ScriptedWorker } from './harness.js';

afterEach(enableAllRules);

/**
 * Sends a restore command. Returns the failure that the worker reports and the number of calls to its
 * restorer.
 */
function request(a: ScriptedWorker): { failed: string | undefined; requests: number } {
  const before = a.restoreRequests;
  a.worker.controllerRequest('c', { type: 'restore', requestId: 1, wanted: '{}', order: null });
  return { failed: a.restores.at(-1)?.failed, requests: a.restoreRequests - before };
}

const empty = { syncedEpoch: 0, promisedEpoch: 0, epochStarts: [] };

it('a worker starts a restore when the local store is empty', () => {
  expect(request(new ScriptedWorker(empty))).toEqual({ failed: '', requests: 1 });
});

it('a worker rejects a restore when its local store has data or a ring configuration', () => {
  const data = { syncedEpoch: 2, lastSeq: 1, tail: [entry(2, 1)] };
  expect(request(new ScriptedWorker(data))).toEqual({
    failed: 'The worker already has a ring or data.',
    requests: 0,
  });
  const named = new ScriptedWorker(empty);
  named.publish({ epoch: 2 });
  expect(request(named)).toMatchObject({ requests: 0 });
});

it('a worker restores over existing data when the safety rule restore-needs-empty-store is disabled', () => {
  disableRule('restore-needs-empty-store');
  expect(request(new ScriptedWorker({ syncedEpoch: 2, lastSeq: 1, tail: [entry(2, 1)] }))).toMatchObject({
    requests: 1,
  });
});
