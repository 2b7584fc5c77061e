/**
 * Restricts messages from non-members: workers that are not listed in this worker's ring configuration. Such
 * a worker may have valid cluster credentials and still be misconfigured or malicious.
 *
 * Queries from a non-member are answered, because it may be about to join. Its messages cannot change a log,
 * the ring configuration or the access policy, or mark this worker's disk as outdated. A worker that has no
 * ring configuration yet accepts one from any peer.
 */
import type { PeerMessage } from '../protocol/messages/peer-message.js';
import type { RingRecord, WorkerId } from '../ring/ring-record.js';
import { isRuleEnabled } from '../safety-rules.js';
import type { ReplicaContext, PeerState } from './state/replica-context.js';
import { isTransactionMessage } from '../protocol/messages/transaction-message.js';

const memberOnlyTypes = new Set<PeerMessage['type']>([
  'append',
  'sync',
  'releaseLeases',
  'snapshotOffer',
  'snapshotChunk',
  'snapshotEnd',
  'ring',
  'remembered',
  'lostEntries',
  'shared',
  'access',
]);

/** Returns whether the ring lists a worker as member, voter or learner. Always true if there is no ring. */
export function isRingMember(ring: RingRecord | null, id: WorkerId): boolean {
  if (ring === null || Object.hasOwn(ring.members, id)) return true;
  const isNamed = (found: { id: WorkerId }) => found.id === id;
  return ring.partitions.some(({ voters, learners }) => voters.some(isNamed) || learners.some(isNamed));
}

/** Returns whether a message from a non-member is accepted. Rejected messages are counted and logged. */
export function acceptsNonMemberMessage(
  context: ReplicaContext,
  peer: PeerState,
  message: PeerMessage,
): boolean {
  const isDistrust = message.type === 'compared' && message.distrustReason !== '';
  const isMemberOnly = isDistrust || memberOnlyTypes.has(message.type) || isTransactionMessage(message);
  if (!isMemberOnly || !isRuleEnabled('non-members-rejected')) return true;
  context.stats.nonMemberRejections += 1;
  const { id, bootId } = peer.run;
  context.logThrottled('rejected a message from a non-member', { peer: id, bootId, message: message.type });
  return false;
}
