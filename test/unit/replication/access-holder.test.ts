/** Who may do what: which document a worker takes, from whom, when it counts, and to whom it is passed on. */
import { afterEach, describe, expect, it } from '@jest/globals';
import type { AccessCopy } from '../../../core/protocol/access-copy.js';
import { breakRule, mendRules } from '../../../core/rules.js';
import type { AccessKeeper } from '../../../node/ports.js';
import { ScriptedWorker } from './harness.js';

afterEach(mendRules);

const copy = (version: number): AccessCopy => ({ version, hash: 'good', body: Uint8Array.of(version % 256) });

/** A worker whose disk the test answers, and what its gate was told. */
function started(found: AccessCopy | null) {
  const adopted: number[] = [];
  const disk: (() => void)[] = [];
  const access: AccessKeeper = {
    found,
    keep: ({ hash }, done) => disk.push(() => done(hash === 'good')),
    adopt: ({ version }) => adopted.push(version),
  };
  const a = new ScriptedWorker({}, {}, { access });
  const fromController = (version: number, hash = 'good') => {
    a.worker.controllerRequest('c', { type: 'access', ...copy(version), hash });
    for (const answer of disk.splice(0)) answer();
  };
  const fromPeer = (version: number) => {
    a.from('b', { type: 'access', ...copy(version) });
    for (const answer of disk.splice(0)) answer();
  };
  return { a, adopted, disk, fromController, fromPeer };
}

describe('a worker', () => {
  it('takes newer documents alone, and only once they are on the disk', () => {
    const { a, adopted, disk, fromController, fromPeer } = started(null);
    a.worker.controllerRequest('c', { type: 'access', ...copy(5) });
    expect([adopted, disk.length]).toEqual([[], 1]);
    for (const answer of disk.splice(0)) answer();
    for (const version of [5, 4, 7, 6, 7]) fromController(version);
    fromPeer(3);
    expect(adopted).toEqual([5, 7]);
    expect(a.toldAccess.at(-1)).toBe(7);
  });

  it('would go back to an older one, if no rule forbade it', () => {
    const { adopted, fromController } = started(null);
    breakRule('access-never-older');
    for (const version of [5, 4]) fromController(version);
    expect(adopted).toEqual([5, 4]);
  });

  it('keeps what it has where another one is damaged, and takes the next', () => {
    const { adopted, fromController } = started(null);
    fromController(5);
    fromController(6, 'bad');
    fromController(6);
    expect(adopted).toEqual([5, 6]);
  });

  it('takes none with a version that nobody can count to', () => {
    const { adopted, fromController } = started(null);
    fromController(Number.MAX_SAFE_INTEGER);
    fromController(1);
    expect(adopted).toEqual([1]);
  });

  it('takes none of a worker that its ring does not name', () => {
    const { a, adopted, fromPeer } = started(null);
    a.publish({ epoch: 1 });
    a.worker.peerConnected({ id: 'x', storeId: 's', bootCount: 1, runId: 'run' });
    a.from('x', { type: 'access', ...copy(9) });
    fromPeer(2);
    expect(adopted).toEqual([2]);
  });
});

describe('what lay on its disk', () => {
  it('counts once a peer has nothing newer', () => {
    const { a, adopted } = started(copy(5));
    expect(a.take('b', 'accessVersion')).toEqual([{ type: 'accessVersion', version: 5 }]);
    expect(adopted).toEqual([]);
    a.from('b', { type: 'accessVersion', version: 5 });
    expect(adopted).toEqual([5]);
  });

  it('never counts where a peer has a newer one, which it asks for', () => {
    const { a, adopted, fromPeer } = started(copy(5));
    a.take('b', 'accessVersion');
    a.from('b', { type: 'accessVersion', version: 6 });
    expect(a.take('b', 'accessVersion')).toEqual([{ type: 'accessVersion', version: 5 }]);
    fromPeer(6);
    expect(adopted).toEqual([6]);
  });

  it('counts if the controller has no newer one', () => {
    const controlled = started(copy(5));
    controlled.fromController(5);
    expect(controlled.adopted).toEqual([5]);
  });
});

it('a peer that lacks a document is sent it, once', () => {
  const { a, fromController } = started(null);
  expect(a.take('b', 'accessVersion')).toEqual([]);
  fromController(5);
  expect(a.take('b', 'accessVersion')).toEqual([{ type: 'accessVersion', version: 5 }]);
  for (let times = 0; times < 2; times += 1) a.from('b', { type: 'accessVersion', version: 0 });
  expect(a.take('b', 'access')).toEqual([{ type: 'access', ...copy(5) }]);
});
