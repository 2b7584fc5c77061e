/**
 * Selects a partition's leader for the next epoch from the voters' responses to a fence request, which makes
 * them reject earlier epochs.
 *
 * The responding quorum overlaps every majority, so its most up-to-date replica (by `syncedEpoch`, then
 * `lastSeq`) has every committed write, unless a disk has lost data. To rule that out, a response counts only
 * if:
 * - it comes from a local store that the ring configuration lists,
 * - no peer knows of a later boot of that store, and
 * - the store still has every entry that its peers saw it acknowledge.
 */
import { assert } from '../../assert.js';
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import type { PeerBootRecord } from '../../protocol/messages/log-writer-command.js';
import {
  fenceQuorumSize,
  isDataLossConfirmed,
  isSameReplicaIdentity,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';

type Fenced = WorkerReportOf<'fenced'>;
type FencedItem = Fenced['items'][number];

/** One voter's response to a fence request for one partition. It reports the voter's log position. */
export interface FenceResponse extends Omit<FencedItem, 'partition'>, PeerBootRecord {
  peerRuns: Fenced['peerRuns'];
}

export interface LeaderSelectionInput {
  epoch: number;
  /** The partition's outgoing configuration, whose voters received the fence request. */
  record: PartitionRecord;
  responses: readonly FenceResponse[];
  /**
   * Workers that failed to sync their peers in an earlier attempt. They are not chosen if there is a quorum
   * without them.
   */
  excluded: ReadonlySet<WorkerId>;
  /** Tie-breaker among equally up-to-date replicas, most preferred first. */
  preferred: readonly WorkerId[];
}

export type LeaderSelection =
  | { type: 'chosen'; response: FenceResponse }
  | { type: 'noQuorum'; present: number; needed: number; absences: string; lostData: boolean }
  /** Local stores have lost committed entries, so an administrator must intervene. */
  | { type: 'lostCommitted'; lastSeq: number; commitSeq: number };

export function selectLeader(input: LeaderSelectionInput): LeaderSelection {
  const { record, excluded } = input;
  const counted = eligibleFenceResponses(input);
  const quorum = isRuleEnabled('fence-before-selection') ? requiredFenceResponseCount(record) : 1;
  if (counted.length < quorum) {
    const lostData = input.responses.some((response) => hasLostData(response, input));
    return { type: 'noQuorum', present: counted.length, needed: quorum, absences: absences(input), lostData };
  }
  const others = counted.filter((response) => !excluded.has(response.id));
  const candidates = others.length >= quorum ? others : counted;
  const chosen = greatest(candidates, input);
  const listed = input.responses.filter((response) => isListed(response, record));
  const commitSeq = Math.max(...listed.map((response) => response.commitSeq));
  const lacksCommits = chosen.lastSeq < commitSeq && !isDataLossConfirmed(record);
  if (lacksCommits && isRuleEnabled('leader-has-known-commits'))
    return { type: 'lostCommitted', lastSeq: chosen.lastSeq, commitSeq };
  return { type: 'chosen', response: chosen };
}

/** Returns a human-readable explanation of why no leader was chosen. */
export function explainNoLeader(choice: Exclude<LeaderSelection, { type: 'chosen' }>): string {
  if (choice.type === 'noQuorum') {
    return `only ${choice.present} of the ${choice.needed} required voters responded (${choice.absences})`;
  }
  return `the log is committed up to position ${choice.commitSeq}, but the responding replicas end at ${choice.lastSeq}`;
}

/**
 * Returns the number of voters that must respond before a leader can be selected. This is normally enough to
 * overlap every majority. After a confirmed data loss, all remaining voters must respond.
 */
export function requiredFenceResponseCount(record: PartitionRecord): number {
  return isDataLossConfirmed(record) ? record.voters.length : fenceQuorumSize(record.voters.length);
}

/** Returns the responses that count towards the quorum. */
export function eligibleFenceResponses(input: LeaderSelectionInput): FenceResponse[] {
  return input.responses.filter((response) => ineligibleReason(response, input) === '');
}

/** Returns a human-readable list of the voters that do not count towards the quorum, with the reasons. */
function absences(input: LeaderSelectionInput): string {
  const reasons = input.record.voters.flatMap(({ id }) => {
    const response = input.responses.find((found) => found.id === id);
    const reason = response === undefined ? 'no response' : ineligibleReason(response, input);
    return reason === '' ? [] : [`${id}: ${reason}`];
  });
  return reasons.join('; ');
}

function ineligibleReason(response: FenceResponse, input: LeaderSelectionInput): string {
  if (!isListed(response, input.record)) return 'different local store';
  if (response.promisedEpoch !== input.epoch) return `promised epoch ${response.promisedEpoch} instead`;
  return describeDataLoss(response, input);
}

function hasLostData(response: FenceResponse, input: LeaderSelectionInput): boolean {
  return isListed(response, input.record) && describeDataLoss(response, input) !== '';
}

/**
 * Checks whether a voter's disk was rolled back or has lost acknowledged writes, and returns a description of
 * the problem. Returns '' if there is none, or if an administrator has already confirmed the data loss.
 */
function describeDataLoss(response: FenceResponse, { responses, record }: LeaderSelectionInput): string {
  if (isDataLossConfirmed(record)) return '';
  const peers = responses.filter((other) => other.id !== response.id && isListed(other, record));
  if (isStaleDisk(response, peers)) return 'its disk is stale';
  if (isRuleEnabled('lost-acks-detected') && hasLostAcks(response, peers))
    return 'its disk lost acknowledged writes';
  return '';
}

function isListed(response: FenceResponse, record: PartitionRecord): boolean {
  const idCounts = !isRuleEnabled('fence-store-ids') || !isRuleEnabled('store-id-in-record');
  const counted = isRuleEnabled('voters-only') ? record.voters : [...record.voters, ...record.learners];
  return counted.some(
    (voter) => voter.id === response.id && (voter.storeId === response.storeId || idCounts),
  );
}

/**
 * Returns whether the responding voter's disk was rolled back to an earlier state. That is the case if a peer
 * has seen a later boot of the same local store, or a different boot with the same boot count.
 */
function isStaleDisk(response: FenceResponse, peers: readonly FenceResponse[]): boolean {
  if (!isRuleEnabled('boot-count-not-reused')) return false;
  const { bootCount, runId } = response;
  const boots = peers
    .flatMap(({ peerRuns }) => peerRuns)
    .filter((boot) => isSameReplicaIdentity(boot, response));
  return boots.some(
    (boot) => boot.bootCount > bootCount || (boot.bootCount === bootCount && boot.runId !== runId),
  );
}

/**
 * Returns whether a voter has lost log entries that a peer saw it acknowledge. A correct replica truncates
 * its log only when it enters a new epoch. Its (`syncedEpoch`, `lastSeq`) pair therefore never falls below an
 * acknowledged position.
 */
function hasLostAcks(response: FenceResponse, peers: readonly FenceResponse[]): boolean {
  const { syncedEpoch, lastSeq } = response;
  const acks = peers.flatMap((peer) => peer.acks).filter((ack) => isSameReplicaIdentity(ack, response));
  return acks.some(({ epoch, seq }) => syncedEpoch < epoch || (syncedEpoch === epoch && lastSeq < seq));
}

function greatest(responses: readonly FenceResponse[], input: LeaderSelectionInput): FenceResponse {
  const ranked = [...responses].sort(
    (a, b) =>
      (isRuleEnabled('select-greatest-synced') ? b.syncedEpoch - a.syncedEpoch : 0) ||
      b.lastSeq - a.lastSeq ||
      rank(a, input) - rank(b, input),
  );
  const [first] = ranked;
  assert(first !== undefined, 'leader selection must have a candidate');
  return first;
}

function rank(response: FenceResponse, input: LeaderSelectionInput): number {
  const place = input.preferred.indexOf(response.id);
  return (input.excluded.has(response.id) ? 1_000 : 0) + (place < 0 ? 500 : place);
}
