/**
 * The single procedure for failover, primary handover and voter replacement, run for a batch of partitions:
 * pause writes (if the primary is alive), allocate an epoch, fence, choose a leader, sync, commit.
 *
 * It can be interrupted at any step. The old configuration remains in the ring until the commit, and an
 * unfinished attempt is redone with a higher epoch.
 *
 * The allocation and the commit are compare-and-swaps, except in an election: it takes a reserved epoch, and commits
 * in memory.
 */
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import { includesReplica, type RingRecord, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import {
  selectLeader,
  eligibleFenceResponses,
  requiredFenceResponseCount,
  explainNoLeader,
  type FenceResponse,
} from './leader-selection.js';
import {
  isPlannedConfigurationCurrent,
  canCommitConfiguration,
  electedConfigurations,
  withAllocatedEpoch,
  withCommittedConfigurations,
} from './configuration-change.js';
import {
  buildFenceRequests,
  buildPauseWritesRequests,
  buildBecomeLeaderRequests,
  type AddressedControlRequest,
} from './reconfiguration-request.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import {
  isMajoritySynced,
  votersAfterReconfiguration,
  recordSyncProgress,
  PartitionReconfiguration,
} from './partition-reconfiguration.js';
import type { RingChangeOutcome } from '../ring/ring-updater.js';
import type { ControllerComponents } from '../controller-components.js';
import { isDegraded } from '../workers/worker-directory.js';

const resendMs = 200;
const allocationsMax = 4;

export class Reconfiguration {
  readonly items = new Map<number, PartitionReconfiguration>();
  private epoch = 0;
  private fenceId = 0;
  private leadId = 0;
  private pauseId = 0;
  private pausedSince: number | null = null;
  private allocations = 0;
  private allocating = false;
  private isElection = false;
  private fencesSentAt = -Infinity;
  private leadsSentAt = -Infinity;
  private leadDue = false;
  private commitAt: number | null = null;

  constructor(
    tasks: readonly ReconfigurationTask[],
    record: RingRecord,
    private readonly components: ControllerComponents,
    readonly startedAt: number,
  ) {
    for (const task of tasks) {
      const base = record.partitions[task.partition];
      if (base !== undefined) this.items.set(task.partition, new PartitionReconfiguration(task, base));
    }
    this.startPause(startedAt);
  }

  get kind(): ReconfigurationTask['kind'] | null {
    return this.list()[0]?.task.kind ?? null;
  }

  isReconfiguring(partition: number): boolean {
    return this.items.get(partition)?.isFinished === false;
  }

  get finished(): boolean {
    return this.list().every((item) => item.isFinished);
  }

  tick(now: number): void {
    this.expirePause(now);
    this.allocate(now);
    this.chooseReady(now);
    this.expireSteps(now);
    this.sendFences(now);
    this.sendLeads(now);
    this.commitReady(now);
  }

  /** Fails all partitions, because the persisted ring is gone or cannot be trusted. */
  abandon(reason: string, now: number): void {
    for (const item of this.list()) this.fail(item, reason, now);
  }

  private startPause(now: number): void {
    const items = this.inState('pausing');
    this.pauseId = this.components.nextRequestId();
    for (const item of items) item.deadline = now + this.components.limits.writePauseTimeoutMs + resendMs;
    this.sendAll(buildPauseWritesRequests(items, this.pauseId));
  }

  writesPaused(worker: WorkerId, report: WorkerReportOf<'writesPaused'>, now: number): void {
    if (report.requestId !== this.pauseId) return;
    for (const response of report.items) {
      const item = this.items.get(response.partition);
      if (item?.state !== 'pausing' || item.base.primary.id !== worker) continue;
      if (response.epoch !== item.base.epoch) continue;
      if (response.refused === '') {
        item.state = 'allocating';
        this.pausedSince ??= now;
      } else this.fail(item, `the primary did not pause writes: ${response.refused}`, now);
    }
    this.tick(now);
  }

  /**
   * Fails the reconfiguration of partitions whose primary is slow to pause writes, so that they do not
   * prolong the pause of the other partitions in the batch.
   */
  private expirePause(now: number): void {
    const { reconfigurationBatchWaitMs } = this.components.limits;
    const late = this.pausedSince !== null && now - this.pausedSince >= reconfigurationBatchWaitMs;
    for (const item of this.inState('pausing')) {
      if (late || now >= item.deadline) this.fail(item, 'the primary did not pause writes in time', now);
    }
  }

  /**
   * Reserves one new epoch for all partitions in this reconfiguration batch, so that one request per worker
   * can announce it. Does nothing while any of the partitions is still waiting for its primary to pause
   * writes.
   */
  private allocate(now: number): void {
    const { updater, reserved } = this.components;
    const items = this.inState('allocating');
    if (items.length === 0 || this.inState('pausing').length > 0) return;
    if (this.allocating) {
      // A planned change must not occupy its partitions during an outage, because they may need a failover.
      if (updater.unreadable !== '' && (this.kind === 'move' || this.kind === 'replace'))
        this.abandon('the ring store is unavailable', now);
      return;
    }
    const ring = updater.record;
    const tasks = items.map(({ task }) => task);
    const epoch = ring && reserved.take(ring, tasks);
    this.isElection = epoch !== null;
    if (ring !== null && epoch !== null) return this.allocated('swapped', epoch, ring, now);
    this.allocating = true;
    let tried = 0;
    updater.queue({
      allocates: true,
      apply: (record) => {
        tried = updater.epochs.next(record.epochCounter);
        return withAllocatedEpoch(record, items, tried);
      },
      done: (outcome, record, now) => this.allocated(outcome, tried, record, now),
    });
  }

  private allocated(outcome: RingChangeOutcome, epoch: number, record: RingRecord, now: number): void {
    this.allocating = false;
    this.allocations += 1;
    for (const item of this.inState('allocating')) {
      const current = record.partitions[item.task.partition];
      if (current === undefined || !isPlannedConfigurationCurrent(item, current)) {
        this.fail(item, 'another controller changed the partition', now);
      } else if (outcome === 'swapped') {
        item.base = current;
        item.state = 'fencing';
        item.deadline = now + this.scaleTimeout(item, this.components.limits.fenceTimeoutMs);
      } else if (outcome === 'void' || this.allocations >= allocationsMax) {
        this.fail(item, 'no epoch could be allocated', now);
      }
    }
    if (outcome === 'swapped') {
      this.epoch = epoch;
      this.fenceId = this.components.nextRequestId();
    }
    this.tick(now);
  }

  private sendFences(now: number): void {
    const { record } = this.components.updater;
    for (const item of this.inState('fencing')) {
      // The request carries the latest ring version, so that version must still have the fenced configuration.
      if (record?.partitions[item.task.partition]?.epoch !== item.base.epoch)
        this.fail(item, 'another controller changed the partition', now);
    }
    const items = this.inState('fencing');
    if (items.length === 0 || record === null || now - this.fencesSentAt < resendMs) return;
    this.fencesSentAt = now;
    const head = { requestId: this.fenceId, ringVersion: record.version, epoch: this.epoch };
    this.sendAll(buildFenceRequests(items, head, this.components.workers));
  }

  fenced(worker: WorkerId, report: WorkerReportOf<'fenced'>, now: number): void {
    if (report.epoch !== this.epoch || report.requestId !== this.fenceId) return;
    if (report.refused !== '') {
      this.components.updater.reload(now);
      return;
    }
    const { storeId, bootCount, bootId, peerBoots } = report;
    for (const { partition, ...position } of report.items) {
      const item = this.items.get(partition);
      if (item?.state !== 'fencing') continue;
      item.responses.set(worker, { id: worker, storeId, bootCount, bootId, peerBoots, ...position });
    }
    for (const item of this.inState('fencing')) item.responded.add(worker);
    this.tick(now);
  }

  /**
   * Chooses a leader for each partition whose voters have responded to the fence request. Once a quorum has
   * responded, voters that are down, degraded or late are not awaited.
   */
  private chooseReady(now: number): void {
    const { workers } = this.components;
    for (const item of this.inState('fencing')) {
      const counted = eligibleFenceResponses(this.selectionInput(item));
      if (counted.length >= requiredFenceResponseCount(item.base)) item.quorumAt ??= now;
      const missing = item.base.voters.filter((voter) => !item.responded.has(voter.id));
      // A quorum that depends on an evicted voter might select it as the leader again.
      const canSkip = !counted.some(({ id }) => item.task.excluded.has(id) && isDegraded(workers.get(id)));
      const late = canSkip && this.isLate(item, now);
      const complete = missing.every(
        (voter) => !workers.isUp(voter) || (canSkip && isDegraded(workers.get(voter.id))),
      );
      const hasty = !isRuleEnabled('fence-before-selection') && item.responses.size > 0;
      if (late || hasty || (complete && item.quorumAt !== null) || missing.length === 0)
        this.choose(item, now);
    }
  }

  /**
   * Returns whether to stop waiting for the remaining voters and select a leader now. That is the case
   * `reconfigurationBatchWaitMs` after a quorum has responded. A planned change, unlike a failover, also
   * waits for the response of its intended leader as long as that worker is up.
   */
  private isLate(item: PartitionReconfiguration, now: number): boolean {
    const { quorumAt, task, base, responded } = item;
    if (quorumAt === null || now - quorumAt < this.components.limits.reconfigurationBatchWaitMs) return false;
    const desired = base.voters.find((voter) => voter.id === task.preferred[0]);
    const planned = task.kind === 'move' || task.kind === 'replace';
    return (
      !planned || desired === undefined || responded.has(desired.id) || !this.components.workers.isUp(desired)
    );
  }

  private selectionInput({ base, responses, task }: PartitionReconfiguration) {
    return { epoch: this.epoch, record: base, responses: [...responses.values()], ...task };
  }

  private choose(item: PartitionReconfiguration, now: number): void {
    const choice = selectLeader(this.selectionInput(item));
    if (choice.type === 'chosen') return this.startSync(item, choice.response, now);
    const lacksOnlyResponses = choice.type === 'noQuorum' && choice.present === item.responses.size;
    if (lacksOnlyResponses && this.isElection && this.components.reserved.isStoreFailing) {
      // Keep fencing in this epoch, because retries would use up a reservation that cannot be renewed.
      item.deadline = now + this.components.limits.fenceTimeoutMs;
      return;
    }
    item.lostData = choice.type === 'lostCommitted' || choice.lostData;
    this.fail(item, explainNoLeader(choice), now);
  }

  private startSync(item: PartitionReconfiguration, chosen: FenceResponse, now: number): void {
    item.chosen = chosen;
    item.voters = votersAfterReconfiguration(item, chosen);
    item.leaderBootCount = chosen.bootCount;
    item.state = isRuleEnabled('sync-before-commit') ? 'syncing' : 'ready';
    this.extendDeadline(item, now);
    this.leadDue = true;
  }

  /** Sends `lead` requests periodically. They are idempotent, and the response reports the sync progress. */
  private sendLeads(now: number): void {
    if (!this.leadDue && now - this.leadsSentAt < resendMs) return;
    const items = [...this.inState('syncing'), ...this.inState('ready')];
    if (items.length === 0) return;
    this.leadDue = false;
    this.leadsSentAt = now;
    if (this.leadId === 0) this.leadId = this.components.nextRequestId();
    this.sendAll(buildBecomeLeaderRequests(items, { requestId: this.leadId, epoch: this.epoch }));
  }

  leading(worker: WorkerId, report: WorkerReportOf<'leading'>, now: number): void {
    if (report.epoch !== this.epoch) return;
    for (const response of report.items) {
      const item = this.items.get(response.partition);
      if (item?.state !== 'syncing' || item.chosen?.id !== worker) continue;
      if (item.chosen.storeId !== report.storeId || report.bootCount < item.leaderBootCount) continue;
      if (response.refused !== '') {
        this.fail(item, `the selected replica cannot lead: ${response.refused}`, now);
        continue;
      }
      if (report.bootCount > item.leaderBootCount) {
        item.leaderBootCount = report.bootCount;
        item.synced = [];
        item.progress = 0;
      }
      this.recordProgress(item, response, now);
    }
    this.tick(now);
  }

  private recordProgress(
    item: PartitionReconfiguration,
    response: WorkerReportOf<'leading'>['items'][number],
    now: number,
  ): void {
    const syncedBefore = item.synced.length;
    if (recordSyncProgress(item, response)) this.extendDeadline(item, now);
    if (item.synced.length > syncedBefore) this.extendLeaderDeadlines(item, now);
    if (isMajoritySynced(item)) {
      item.state = 'ready';
      this.commitAt ??= now + this.components.limits.reconfigurationBatchWaitMs;
    }
  }

  private extendDeadline(item: PartitionReconfiguration, now: number): void {
    item.deadline = now + this.scaleTimeout(item, this.components.limits.syncStallTimeoutMs);
  }

  /**
   * Extends the sync deadline of all partitions that have the same new leader. A leader may sync its
   * partitions one after another, so progress on one counts as progress on all.
   */
  private extendLeaderDeadlines({ chosen }: PartitionReconfiguration, now: number): void {
    for (const other of this.inState('syncing')) {
      if (other.chosen?.id === chosen?.id) this.extendDeadline(other, now);
    }
  }

  private expireSteps(now: number): void {
    for (const item of this.inState('fencing')) if (now >= item.deadline) this.choose(item, now);
    for (const item of this.inState('syncing')) {
      const gone = item.chosen !== null && !this.components.workers.isUp(item.chosen);
      if (now >= item.deadline || gone)
        this.fail(item, 'the selected leader did not sync a majority in time', now);
    }
  }

  /**
   * Commits the new configurations of the partitions that have finished syncing. If others in the batch are
   * still in progress, it first waits up to `reconfigurationBatchWaitMs` for them.
   */
  private commitReady(now: number): void {
    const ready = this.inState('ready');
    if (ready.length === 0 || this.inState('committing').length > 0) return;
    const open = this.list().filter((item) => !item.isFinished);
    this.commitAt ??= now + this.components.limits.reconfigurationBatchWaitMs;
    if (ready.length < open.length && now < this.commitAt) return;
    this.commitAt = null;
    for (const item of ready) item.state = 'committing';
    if (!this.isElection) return this.queueCommit(ready);
    const { updater } = this.components;
    updater.elected(electedConfigurations(ready, this.epoch));
    if (updater.record !== null) this.committed('swapped', ready, updater.record, now);
  }

  private queueCommit(items: PartitionReconfiguration[]): void {
    this.components.updater.queue({
      apply: (record) => withCommittedConfigurations(record, items, this.epoch, this.components.workers),
      done: (outcome, record, now) => this.committed(outcome, items, record, now),
    });
  }

  private committed(
    outcome: RingChangeOutcome,
    items: readonly PartitionReconfiguration[],
    record: RingRecord,
    now: number,
  ): void {
    const again: PartitionReconfiguration[] = [];
    for (const item of items) {
      const current = record.partitions[item.task.partition];
      if (item.state !== 'committing' || current === undefined) continue;
      if (current.epoch === this.epoch) this.finish(item, now);
      else if (outcome !== 'void' && !this.isElection && canCommitConfiguration(item, current, this.epoch))
        again.push(item);
      else this.fail(item, 'another controller changed the partition', now);
    }
    if (again.length > 0) this.queueCommit(again);
    if (outcome !== 'void') this.components.requests.publish(now);
    this.tick(now);
  }

  private finish(item: PartitionReconfiguration, now: number): void {
    item.state = 'done';
    const { task, chosen, voters } = item;
    const joining = task.replacement?.joining ?? null;
    const planned = task.kind === 'move' || task.kind === 'replace';
    const missed = planned && chosen?.id !== task.preferred[0];
    const achieved = !missed && (joining === null || includesReplica(voters, joining));
    const tookMs = now - this.startedAt;
    const ending = { reason: '', lostData: false, failedLeader: null, tookMs, epoch: this.epoch };
    this.components.taskEnded({ task, done: true, achieved, ...ending }, now);
  }

  private fail(item: PartitionReconfiguration, reason: string, now: number): void {
    if (item.isFinished || this.choosesAgain(item, now)) return;
    const failedLeader = item.state === 'syncing' ? (item.chosen?.id ?? null) : null;
    item.state = 'failed';
    if (item.task.pauseFor !== null) {
      const items = [{ partition: item.task.partition, epoch: item.base.epoch }];
      this.components.requests.send(item.base.primary.id, { type: 'resumeWrites', items });
    }
    const { task, lostData } = item;
    const ending = { reason, lostData, failedLeader, tookMs: now - this.startedAt, epoch: this.epoch };
    this.components.taskEnded({ task, done: false, achieved: false, ...ending }, now);
  }

  /**
   * Restarts leader selection within the same epoch, and returns whether it did. This is deliberately unsafe,
   * and happens only when a mutation test disables the rule `one-leader-per-epoch`.
   */
  private choosesAgain(item: PartitionReconfiguration, now: number): boolean {
    if (isRuleEnabled('one-leader-per-epoch') || item.state !== 'syncing' || item.chosen === null)
      return false;
    const excluded = new Set([...item.task.excluded, item.chosen.id]);
    if (excluded.size > 1) return false;
    item.task = { ...item.task, excluded };
    Object.assign(item, { state: 'fencing', chosen: null, synced: [], progress: 0 });
    item.deadline = now + this.scaleTimeout(item, this.components.limits.fenceTimeoutMs);
    item.responses.clear();
    item.responded.clear();
    item.quorumAt = null;
    return true;
  }

  private scaleTimeout(item: PartitionReconfiguration, durationMs: number): number {
    return durationMs * this.components.retries.timeoutFactor(item.task.partition);
  }

  private sendAll(requests: readonly AddressedControlRequest[]): void {
    for (const { worker, request } of requests) this.components.requests.send(worker, request);
  }

  private list(): PartitionReconfiguration[] {
    return [...this.items.values()];
  }

  private inState(state: PartitionReconfiguration['state']): PartitionReconfiguration[] {
    return this.list().filter((item) => item.state === state);
  }
}
