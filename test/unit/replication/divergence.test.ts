/**
 * Tests where two logs diverge: at the end of their latest common epoch, in whichever log that epoch ends
 * first.
 */
import { afterEach, expect, it } from '@jest/globals';
import {
  findLastCommonPosition,
  findLastCoveredPosition,
} from '../../../core/replication/primary/log-divergence.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';

/** Builds a log summary from a map of each epoch to its first sequence number. */
function log(epochs: Record<number, number>, lastSeq: number) {
  const epochStarts = Object.entries(epochs).map(([epoch, firstSeq]) => ({ epoch: Number(epoch), firstSeq }));
  return { epochStarts, lastSeq };
}

const leader = log({ 1: 1, 3: 5 }, 8);

it.each([
  ['the receiver has entries of another epoch after the common one', log({ 1: 1, 2: 3 }, 6), 2],
  ['the receiver is shorter', log({ 1: 1 }, 3), 3],
  ['the receiver has more entries in the common epoch', log({ 1: 1 }, 7), 4],
  ['the logs are identical', leader, 8],
  ['the logs have no common epoch', log({ 2: 1 }, 4), null],
])('log reconciliation finds the last common position when %s', (_title, receiver, shared) => {
  expect(findLastCommonPosition(leader, receiver)).toBe(shared);
});

it('a follower wrongly keeps entries that the leader never had when the safety rule `divergence-two-sided` is disabled', () => {
  disableRule('divergence-two-sided');
  expect(findLastCommonPosition(leader, log({ 1: 1, 2: 3 }, 6))).toBe(4);
});

afterEach(enableAllRules);

it.each([
  ['a common epoch', log({ 1: 1, 5: 4 }, 20), log({ 1: 1 }, 6), 3],
  ['a partition that restarted empty', log({ 5: 1 }, 20), log({ 1: 1 }, 6), 0],
  ['a leader that no longer records its first epochs', log({ 5: 10 }, 20), log({ 1: 1 }, 6), 9],
  ['a receiver that has discarded its log', log({ 5: 1 }, 20), log({}, 0), 20],
])('finds the last position that the leader covers for %s', (_, leader, receiver, covered) => {
  expect(findLastCoveredPosition(leader, receiver)).toBe(covered);
});
