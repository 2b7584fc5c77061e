/**
 * Selects the leader of the next epoch from the responses to a fence.
 *
 * A fence quorum intersects every commit quorum, so the replica with the greatest (`syncedEpoch`, `lastSeq`)
 * in it has every committed write, unless a disk has lost data. A response therefore counts only if it comes
 * from a local store that the ring lists, in its latest boot, that still has everything its peers saw it
 * acknowledge.
 */
import { assert } from '../../assert.js';
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import {
  fenceQuorum,
  isDataLossConfirmed,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';

type Fenced = WorkerReportOf<'fenced'>;
type FencedItem = Fenced['items'][number];

/** One voter's fence response for one partition. */
export interface FenceResponse extends Omit<FencedItem, 'partition'> {
  id: WorkerId;
  storeId: string;
  bootCount: number;
  runId: string;
  peerRuns: Fenced['peerRuns'];
}

export interface LeaderSelectionInput {
  epoch: number;
  /** The configuration that was fenced. */
  record: PartitionRecord;
  answers: readonly FenceResponse[];
  /**
   * Workers that failed to sync their peers in an earlier attempt. They are not chosen if there is a quorum
   * without them.
   */
  leftOut: ReadonlySet<WorkerId>;
  /** Tie-breaker among equally up-to-date replicas, most preferred first. */
  preferred: readonly WorkerId[];
}

export type LeaderSelection =
  | { type: 'chosen'; answer: FenceResponse }
  | { type: 'noQuorum'; present: number; needed: number; absences: string; lostData: boolean }
  /** Local stores have lost committed entries, so an administrator must intervene. */
  | { type: 'lostCommitted'; lastSeq: number; commitSeq: number };

export function selectLeader(facts: LeaderSelectionInput): LeaderSelection {
  const { record, leftOut } = facts;
  const counted = eligibleResponses(facts);
  const quorum = isRuleEnabled('fence-before-selection') ? requiredResponseCount(record) : 1;
  if (counted.length < quorum) {
    const lostData = facts.answers.some((answer) => hasLostData(answer, facts));
    return { type: 'noQuorum', present: counted.length, needed: quorum, absences: absences(facts), lostData };
  }
  const others = counted.filter((answer) => !leftOut.has(answer.id));
  const candidates = others.length >= quorum ? others : counted;
  const chosen = greatest(candidates, facts);
  const named = facts.answers.filter((answer) => isNamed(answer, record));
  const commitSeq = Math.max(...named.map((answer) => answer.commitSeq));
  if (
    chosen.lastSeq < commitSeq &&
    !isDataLossConfirmed(record) &&
    isRuleEnabled('leader-has-known-commits')
  ) {
    return { type: 'lostCommitted', lastSeq: chosen.lastSeq, commitSeq };
  }
  return { type: 'chosen', answer: chosen };
}

/** Returns a human-readable explanation of why no leader was chosen. */
export function explainNoLeader(choice: Exclude<LeaderSelection, { type: 'chosen' }>): string {
  if (choice.type === 'noQuorum') {
    return `${choice.present} of ${choice.needed} stores that must answer did (${choice.absences})`;
  }
  return `committed up to ${choice.commitSeq}, but no store that answered holds more than ${choice.lastSeq}`;
}

/**
 * Returns the number of responses required: a fence quorum or, after a confirmed data loss, all remaining
 * voters, because no majority can be relied on.
 */
export function requiredResponseCount(record: PartitionRecord): number {
  return isDataLossConfirmed(record) ? record.voters.length : fenceQuorum(record.voters.length);
}

/** Returns the responses that count towards the quorum. */
export function eligibleResponses(facts: LeaderSelectionInput): FenceResponse[] {
  return facts.answers.filter((answer) => whyNotCounted(answer, facts) === '');
}

/** Returns a human-readable list of the voters that do not count towards the quorum, with the reasons. */
function absences(facts: LeaderSelectionInput): string {
  const reasons = facts.record.voters.flatMap(({ id }) => {
    const answer = facts.answers.find((found) => found.id === id);
    const reason = answer === undefined ? 'no answer' : whyNotCounted(answer, facts);
    return reason === '' ? [] : [`${id}: ${reason}`];
  });
  return reasons.join('; ');
}

function whyNotCounted(answer: FenceResponse, facts: LeaderSelectionInput): string {
  if (!isNamed(answer, facts.record)) return 'another store';
  if (answer.promisedEpoch !== facts.epoch) return `promised epoch ${answer.promisedEpoch} instead`;
  return lossIn(answer, facts);
}

function hasLostData(answer: FenceResponse, facts: LeaderSelectionInput): boolean {
  return isNamed(answer, facts.record) && lossIn(answer, facts) !== '';
}

/**
 * Describes the data loss detected on the responding store. Returns '' if there is none or it was confirmed.
 */
function lossIn(answer: FenceResponse, { answers, record }: LeaderSelectionInput): string {
  if (isDataLossConfirmed(record)) return '';
  const named = answers.filter((other) => isNamed(other, record));
  if (isOlderImage(answer, named)) return 'its disk is an older image';
  if (isRuleEnabled('lost-acks-detected') && lostAcks(answer, named))
    return 'its disk lost what it had acknowledged';
  return '';
}

function isNamed(answer: FenceResponse, record: PartitionRecord): boolean {
  const idCounts = !isRuleEnabled('fence-store-ids') || !isRuleEnabled('store-id-in-record');
  const counted = isRuleEnabled('voters-only') ? record.voters : [...record.voters, ...record.learners];
  return counted.some((voter) => voter.id === answer.id && (voter.storeId === answer.storeId || idCounts));
}

/** Detects a stale disk: a peer knows a later boot of this store, or a different boot with the same count. */
function isOlderImage(answer: FenceResponse, others: readonly FenceResponse[]): boolean {
  if (!isRuleEnabled('boot-count-not-reused')) return false;
  return others.some((other) =>
    other.peerRuns.some(
      (run) =>
        other.id !== answer.id &&
        run.id === answer.id &&
        run.storeId === answer.storeId &&
        (run.bootCount > answer.bootCount ||
          (run.bootCount === answer.bootCount && run.runId !== answer.runId)),
    ),
  );
}

/**
 * Returns whether the store has less than a peer saw it acknowledge. The synced epoch never decreases, and
 * the log is never truncated within it, so on a correct disk (`syncedEpoch`, `lastSeq`) never falls below an
 * acknowledged position.
 */
function lostAcks(answer: FenceResponse, others: readonly FenceResponse[]): boolean {
  return others.some((other) =>
    other.acks.some(
      (ack) =>
        other.id !== answer.id &&
        ack.id === answer.id &&
        ack.storeId === answer.storeId &&
        (answer.syncedEpoch < ack.epoch || (answer.syncedEpoch === ack.epoch && answer.lastSeq < ack.seq)),
    ),
  );
}

function greatest(answers: readonly FenceResponse[], facts: LeaderSelectionInput): FenceResponse {
  const ranked = [...answers].sort(
    (a, b) =>
      (isRuleEnabled('select-greatest-synced') ? b.syncedEpoch - a.syncedEpoch : 0) ||
      b.lastSeq - a.lastSeq ||
      rank(a, facts) - rank(b, facts),
  );
  const [first] = ranked;
  assert(first !== undefined, 'a choice has candidates');
  return first;
}

function rank(answer: FenceResponse, facts: LeaderSelectionInput): number {
  const place = facts.preferred.indexOf(answer.id);
  return (facts.leftOut.has(answer.id) ? 1_000 : 0) + (place < 0 ? 500 : place);
}
