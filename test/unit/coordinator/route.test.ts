/** Tests which worker a request is routed to. */
import { describe, expect, it } from '@jest/globals';
import { routeToPrimary, routeToVoter } from '../../../node/cluster/coordinator/route.js';
import { buildRing } from '../../support/ring-builder.js';

const record = (primary: string) => {
  const partition = buildRing(1, 4, primary).partitions[0];
  if (partition === undefined) throw new Error('the ring has a partition');
  return partition;
};
const seenBy = (id: string, connected: string[]) => ({
  id,
  isConnected: (peer: string) => connected.includes(peer),
});

describe('the route to the primary', () => {
  it('is local on the primary itself', () => {
    expect(routeToPrimary(seenBy('b', []), 0, record('b'))).toEqual({ type: 'local' });
  });

  it('is the connection to the primary’s worker if that is open', () => {
    expect(routeToPrimary(seenBy('d', ['b']), 0, record('b'))).toEqual({ type: 'peer', peer: 'b' });
  });

  it('fails with "unavailable" if only the primary is unreachable, and with "noQuorum" if most replicas are', () => {
    expect(routeToPrimary(seenBy('a', ['c']), 3, record('b'))).toEqual({
      type: 'none',
      reason: 'unavailable',
      detail: 'the primary of partition 3, b, cannot be reached',
    });
    expect(routeToPrimary(seenBy('d', ['c']), 3, record('b'))).toEqual({
      type: 'none',
      reason: 'noQuorum',
      detail: '1 of the 3 replicas of partition 3 can be reached, 2 are needed',
    });
  });
});

describe('the route to any voter', () => {
  it('prefers the local worker, then the primary, then rotates through the voters', () => {
    const routes = [0, 1, 2, 3].map((attempt) =>
      routeToVoter(seenBy('c', ['a', 'b']), 0, record('b'), attempt),
    );
    expect(routes).toEqual([
      { type: 'local' },
      { type: 'peer', peer: 'b' },
      { type: 'peer', peer: 'a' },
      { type: 'local' },
    ]);
  });

  it('skips disconnected voters, and the local worker if it is not a voter', () => {
    const routes = [0, 1].map((attempt) => routeToVoter(seenBy('d', ['a']), 0, record('b'), attempt));
    expect(routes).toEqual([
      { type: 'peer', peer: 'a' },
      { type: 'peer', peer: 'a' },
    ]);
    expect(routeToVoter(seenBy('d', []), 0, record('b'), 0)).toMatchObject({ reason: 'noQuorum' });
  });
});
