/**
 * Selects a partition's next leader. The controller first fences the voters: each promises to reject earlier
 * epochs, and reports its log position. The most up-to-date voter, by `syncedEpoch` and then `lastSeq`,
 * becomes the leader.
 *
 * The controller waits for enough responses to include a member of every majority. The leader therefore has
 * every committed write, unless a disk has lost data. To exclude such disks, a response counts only if:
 * - it comes from the same database that the ring configuration lists for that voter,
 * - no other voter has seen a later start of that database, which would indicate a rolled-back disk, and
 * - the voter still has every log entry that other voters saw it acknowledge.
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
  peerBoots: Fenced['peerBoots'];
}

export interface LeaderSelectionInput {
  epoch: number;
  /** The partition's outgoing configuration, whose voters received the fence request. */
  record: PartitionRecord;
  responses: readonly FenceResponse[];
  /**
   * Workers that were chosen as leader in an earlier attempt, but failed to bring the other replicas up to
   * date. They are not chosen again if the other voters form a quorum.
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
 * Returns how many of a partition's voters must report their log position before a new leader can be
 * selected. Normally this is the smallest number that includes a member of every majority, such as 2 of 3.
 * After an administrator has accepted a data loss, all remaining voters must report.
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
 * Returns whether a voter's disk was rolled back to an earlier state, such as an old snapshot.
 *
 * Each worker counts its process starts on disk (`bootCount`), and a rollback lowers that count. A rollback
 * is detected if another voter has seen a higher count from this disk, or the same count from a different
 * process.
 */
function isStaleDisk(response: FenceResponse, peers: readonly FenceResponse[]): boolean {
  if (!isRuleEnabled('boot-count-not-reused')) return false;
  const { bootCount, bootId } = response;
  const boots = peers
    .flatMap(({ peerBoots }) => peerBoots)
    .filter((boot) => isSameReplicaIdentity(boot, response));
  return boots.some(
    (boot) => boot.bootCount > bootCount || (boot.bootCount === bootCount && boot.bootId !== bootId),
  );
}

/**
 * Returns whether a voter has lost log entries that another voter saw it acknowledge.
 *
 * Log positions are compared by epoch, then by sequence number. A replica truncates its log only when it
 * enters a higher epoch, so its position never decreases. A position below an acknowledged one therefore
 * proves a loss.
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
