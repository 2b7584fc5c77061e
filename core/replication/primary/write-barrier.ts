/**
 * Briefly pauses writes on a worker, so that a backup can record log positions that describe the same point
 * in time in all partitions (a consistent cut, see `core/backup/consistent-cut.ts`). Reads continue.
 *
 * 1. The worker pauses new writes on the partitions that it leads, and reports their log positions.
 * 2. The controller ends the pause. If it does not, the pause times out and the positions are not confirmed.
 * 3. The worker confirms each position as it would a linearizable read. This is needed because a primary may
 * have been replaced without knowing it, and would then miss newer writes.
 *
 * Each position must also be committed in the epoch in which it was reported. Otherwise a new leader could
 * overwrite the entries.
 */
import {
  writePauseExpiredReason,
  maxWritePauseMs,
  cutConfirmTimeoutMs,
  type ConsistentCutPosition,
} from '../../backup/consistent-cut.js';
import type { ConsistentCutReport, ConsistentCutRequest } from '../../backup/consistent-cut-message.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState } from '../state/leader.js';
import { epochAtLogPosition } from '../state/partition-log.js';
import type { Replica } from '../state/replica.js';
import { nextLeadershipCheckRound, isServingPrimary } from './read-lease.js';
import type { ReadHandler } from './reads.js';

/**
 * A controller's request to pause writes for a consistent cut, and the log positions that this worker
 * reported in response.
 */
interface PauseRequest {
  controller: string;
  requestId: number;
  until: number;
  items: { replica: Replica; leader: LeaderState; position: ConsistentCutPosition }[];
}

/**
 * Tracks the check that follows a write pause for a backup. The worker verifies that each log position it
 * reported is committed, and that it still leads the partition. The result is sent to the controller on the
 * next timer tick after the check completes.
 */
interface Confirmation {
  pause: PauseRequest;
  /** Number of partitions whose reported log position has been neither confirmed nor rejected yet. */
  open: number;
  refused: string;
}

const waitingMax = 10_000;

/** Pauses writes for a consistent cut and confirms the reported positions. */
export class WriteBarrier {
  private pause: PauseRequest | null = null;
  private confirmations: Confirmation[] = [];

  constructor(
    private readonly context: ReplicaContext,
    private readonly reads: ReadHandler,
  ) {}

  handleRequest(controller: string, { requestId, step, holdMs }: ConsistentCutRequest): void {
    if (step === 'hold') this.hold(controller, requestId, holdMs);
    else this.resume(controller, requestId);
  }

  /** Pauses new writes until the controller releases them, for at most `holdMs`. */
  private hold(controller: string, requestId: number, holdMs: number): void {
    const { context } = this;
    if (context.pausedWrites !== null) {
      const refused = 'writes are already paused for another consistent cut';
      return this.answer({ controller, requestId }, { step: 'held', refused, positions: [] });
    }
    const items: PauseRequest['items'] = [];
    for (const replica of context.replicas.values()) {
      const { leader, partition, log } = replica;
      if (leader === null || !isServingPrimary(replica)) continue;
      const seq = log.lastSeq;
      const epoch = epochAtLogPosition(log.epochStarts, seq);
      items.push({ replica, leader, position: { partition, epoch, seq } });
    }
    context.pausedWrites = [];
    this.pause = { controller, requestId, until: context.now + Math.min(holdMs, maxWritePauseMs), items };
    const positions = items.map(({ position }) => position);
    this.answer(this.pause, { step: 'held', refused: '', positions });
  }

  private resume(controller: string, requestId: number): void {
    const { pause, context } = this;
    if (pause?.controller !== controller || pause.requestId !== requestId) return;
    this.pause = null;
    const isHeld = context.pausedWrites !== null;
    this.release();
    if (isHeld || !isRuleEnabled('cut-needs-write-pause')) return this.confirm(pause);
    this.answer(pause, { step: 'confirmed', refused: writePauseExpiredReason, positions: [] });
  }

  private confirm(pause: PauseRequest): void {
    const confirmation: Confirmation = { pause, open: pause.items.length, refused: '' };
    this.confirmations.push(confirmation);
    const settle = (reason: string) => {
      confirmation.open -= 1;
      if (confirmation.refused === '') confirmation.refused = reason;
    };
    for (const { replica, leader, position } of pause.items) {
      if (replica.leader !== leader || !isServingPrimary(replica)) {
        settle('the primary of a partition changed');
        continue;
      }
      const { readAt } = leader;
      this.reads.answer(replica, leader, {
        needSeq: isRuleEnabled('cut-needs-commit') ? position.seq : 0,
        round: isRuleEnabled('cut-needs-lease') ? nextLeadershipCheckRound(leader) : -Infinity,
        giveUpAt: this.context.now + cutConfirmTimeoutMs,
        answer: () => settle(''),
        refuse: settle,
      });
      // Only client reads should keep the lease renewed.
      leader.readAt = readAt;
    }
  }

  get isBusy(): boolean {
    return this.context.pausedWrites !== null || this.confirmations.length > 0;
  }

  tick(): void {
    // The controller may have failed, so the pause ends at its deadline.
    if (this.pause !== null && this.context.now >= this.pause.until) this.release();
    if (this.confirmations.length === 0) return;
    const settled = this.confirmations.filter(({ open }) => open === 0);
    this.confirmations = this.confirmations.filter(({ open }) => open > 0);
    for (const { pause, refused } of settled) {
      const positions = pause.items.map(({ position }) => position);
      this.answer(pause, { step: 'confirmed', refused, positions });
    }
  }

  private release(): void {
    const waiting = this.context.pausedWrites ?? [];
    this.context.pausedWrites = null;
    for (const run of waiting) this.context.respond(run);
  }

  /**
   * Queues `run` until the write pause of a consistent cut ends. Returns false, without queuing it, if writes
   * are not paused or too many are already waiting.
   */
  wait(run: () => void): boolean {
    const waiting = this.context.pausedWrites;
    if (waiting === null || waiting.length >= waitingMax) return false;
    waiting.push(run);
    return true;
  }

  private answer(
    { controller, requestId }: Pick<PauseRequest, 'controller' | 'requestId'>,
    report: Omit<ConsistentCutReport, 'requestId'>,
  ): void {
    this.context.report(controller, { type: 'consistentCut', requestId, ...report });
  }
}
