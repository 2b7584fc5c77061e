/**
 * Encodes the state of a partition as a short string. Thousands are sent at once, and changes can be detected
 * by string comparison.
 *
 *   f12:0:0,1,3:     fully replicated, epoch 12, primary 0, voters 0 1 3, no learners
 *   U13:1:0,1,3:2    under-replicated and moving (uppercase letter), learner 2
 */
import type { PartitionSnapshot, PartitionState } from './cluster-snapshot.js';

const letters: Record<PartitionState, string> = {
  unreported: 'h',
  full: 'f',
  few: 'w',
  under: 'u',
  leaderless: 'l',
  noQuorum: 'q',
  new: 'n',
};
const stateOf = new Map(Object.entries(letters).map(([state, letter]) => [letter, state as PartitionState]));

export function encodePartitionSnapshot(snapshot: PartitionSnapshot): string {
  const { state, moving, epoch, primary, voters, learners } = snapshot;
  const letter = moving ? letters[state].toUpperCase() : letters[state];
  return `${letter}${epoch}:${primary}:${voters.join(',')}:${learners.join(',')}`;
}

export function decodePartitionSnapshot(text: string): PartitionSnapshot {
  const letter = text.slice(0, 1);
  const [epoch, primary, voters = '', learners = ''] = text.slice(1).split(':');
  return {
    state: stateOf.get(letter.toLowerCase()) ?? 'unreported',
    moving: letter !== letter.toLowerCase(),
    epoch: Number(epoch),
    primary: Number(primary),
    voters: numbersOf(voters),
    learners: numbersOf(learners),
  };
}

function numbersOf(text: string): number[] {
  return text === '' ? [] : text.split(',').map(Number);
}
