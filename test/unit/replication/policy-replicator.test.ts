/**
 * Tests access policy distribution: which policies a worker accepts, from which senders, when they take
 * effect, and which peers it forwards them to.
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import type { SerializedPolicy } from '../../../core/protocol/messages/access-policy-message.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import type { PolicyStore } from '../../../node/ports.js';
import { ScriptedWorker } from './harness.js';

afterEach(enableAllRules);

const copy = (version: number): SerializedPolicy => ({
  version,
  hash: 'good',
  body: Uint8Array.of(version % 256),
});

/** Starts a worker whose policy writes the test completes. `adopted` lists the versions that took effect. */
function started(found: SerializedPolicy | null) {
  const adopted: number[] = [];
  const disk: (() => void)[] = [];
  const access: PolicyStore = {
    stored: found,
    save: ({ hash }, done) => disk.push(() => done(hash === 'good')),
    adopt: ({ version }) => adopted.push(version),
  };
  const a = new ScriptedWorker({}, {}, { access });
  const fromController = (version: number, hash = 'good') => {
    a.worker.controllerRequest('c', { type: 'access', ...copy(version), hash });
    for (const response of disk.splice(0)) response();
  };
  const fromPeer = (version: number) => {
    a.from('b', { type: 'access', ...copy(version) });
    for (const response of disk.splice(0)) response();
  };
  return { a, adopted, disk, fromController, fromPeer };
}

describe('a worker that receives an access policy', () => {
  it('applies only newer versions, and only after persisting them', () => {
    const { a, adopted, disk, fromController, fromPeer } = started(null);
    a.worker.controllerRequest('c', { type: 'access', ...copy(5) });
    expect([adopted, disk.length]).toEqual([[], 1]);
    for (const response of disk.splice(0)) response();
    for (const version of [5, 4, 7, 6, 7]) fromController(version);
    fromPeer(3);
    expect(adopted).toEqual([5, 7]);
    expect(a.reportedPolicyVersions.at(-1)).toBe(7);
  });

  it('accepts an outdated policy when policy-version-monotonic is disabled', () => {
    const { adopted, fromController } = started(null);
    disableRule('policy-version-monotonic');
    for (const version of [5, 4]) fromController(version);
    expect(adopted).toEqual([5, 4]);
  });

  it('keeps its policy when an update is corrupt, and accepts the next valid one', () => {
    const { adopted, fromController } = started(null);
    fromController(5);
    fromController(6, 'bad');
    fromController(6);
    expect(adopted).toEqual([5, 6]);
  });

  it('ignores a policy with an out-of-range version', () => {
    const { adopted, fromController } = started(null);
    fromController(Number.MAX_SAFE_INTEGER);
    fromController(1);
    expect(adopted).toEqual([1]);
  });

  it('ignores a policy from a worker that is not a ring member', () => {
    const { a, adopted, fromPeer } = started(null);
    a.publish({ epoch: 1 });
    a.worker.peerConnected({ id: 'x', storeId: 's', bootCount: 1, bootId: 'run' });
    a.from('x', { type: 'access', ...copy(9) });
    fromPeer(2);
    expect(adopted).toEqual([2]);
  });
});

describe('an access policy that a restarted worker loads from its disk', () => {
  it('takes effect only once a peer confirms that there is no newer version', () => {
    const { a, adopted } = started(copy(5));
    expect(a.take('b', 'accessVersion')).toEqual([{ type: 'accessVersion', version: 5 }]);
    expect(adopted).toEqual([]);
    a.from('b', { type: 'accessVersion', version: 5 });
    expect(adopted).toEqual([5]);
  });

  it('is not used if a peer has a newer version, which the worker fetches instead', () => {
    const { a, adopted, fromPeer } = started(copy(5));
    a.take('b', 'accessVersion');
    a.from('b', { type: 'accessVersion', version: 6 });
    expect(a.take('b', 'accessVersion')).toEqual([{ type: 'accessVersion', version: 5 }]);
    fromPeer(6);
    expect(adopted).toEqual([6]);
  });

  it('takes effect once the controller confirms that there is no newer version', () => {
    const controlled = started(copy(5));
    controlled.fromController(5);
    expect(controlled.adopted).toEqual([5]);
  });
});

it('a worker sends the access policy only once to a peer that repeatedly reports having none', () => {
  const { a, fromController } = started(null);
  expect(a.take('b', 'accessVersion')).toEqual([]);
  fromController(5);
  expect(a.take('b', 'accessVersion')).toEqual([{ type: 'accessVersion', version: 5 }]);
  for (let times = 0; times < 2; times += 1) a.from('b', { type: 'accessVersion', version: 0 });
  expect(a.take('b', 'access')).toEqual([{ type: 'access', ...copy(5) }]);
});
