/** Checks the version tracker of a session against a store that reorders requests and responses. */
import { expect, it } from '@jest/globals';
import { SessionVersionTracker } from '../../../client/src/transport/session-versions.js';
import { Random } from '../../simulation/random.js';

const kinds = ['get', 'get', 'put', 'failed put', 'batch', 'unrelated listing', 'other keys'] as const;

/** A session with one key, whose followers always return the oldest version that a read accepts. */
class Model {
  private readonly tracker = new SessionVersionTracker(3);
  private stored = 1;
  private seen = 0;
  staleReads = 0;
  followerReads = 0;

  /** Runs a call in three steps: it is sent, it is executed, and its response arrives. */
  *call(kind: (typeof kinds)[number]): Generator<undefined, void> {
    const { tracker, seen } = this;
    const [startedAt, minimum = '1-1'] = [tracker.clock, tracker.versionOf('key')];
    yield;
    if (kind === 'unrelated listing') tracker.invalidate();
    if (kind === 'other keys') for (const key of ['a', 'b', 'c']) tracker.record(key, '1-1', startedAt);
    if (kind === 'unrelated listing' || kind === 'other keys') return;
    if (kind !== 'get') this.stored += 1;
    const isFollowerRead = kind === 'get' && minimum !== '';
    const seq = isFollowerRead ? Number(minimum.slice(2)) : this.stored;
    if (isFollowerRead) this.followerReads += 1;
    if (seq < seen) this.staleReads += 1;
    yield;
    if (kind === 'batch') tracker.invalidate();
    else tracker.record('key', kind === 'failed put' ? '' : `1-${seq}`, startedAt);
    this.seen = Math.max(this.seen, seq);
  }
}

it('never permits a read that is older than a completed call, in any order of concurrent calls', () => {
  const random = new Random(1, 'calls');
  const model = new Model();
  const callers = [0, 1, 2].map(() => ({ steps: model.call('get') }));
  for (let step = 0; step < 200_000; step += 1) {
    const caller = random.pick(callers);
    if (caller.steps.next().done === true) caller.steps = model.call(random.pick(kinds));
  }
  expect(model.staleReads).toBe(0);
  expect(model.followerReads).toBeGreaterThan(1_000);
});
