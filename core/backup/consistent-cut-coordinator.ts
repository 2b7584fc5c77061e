/**
 * Controller side of the consistent cut protocol. The controller asks all primaries to pause new writes and
 * report their positions, resumes them as soon as all have responded, and waits for each to confirm its
 * positions. No primary sequences a write between the last response and the first resumption, so all
 * positions describe that moment.
 *
 *   waiting ─▶ paused ──all responded──▶ confirming ──all confirmed──▶ consistent cut
 *      ▲          └── timeout, rejection, worker down ──┘
 *      └─────────────── discard and retry ◀─────────────┘
 *
 * Writes resume after one round trip. The time limit of the pause only matters if a worker or the controller
 * does not respond, so it starts short, and grows only when all workers responded but too slowly.
 */
import type { ControlRequest } from '../protocol/messages/control-message.js';
import type { RingRecord, WorkerId } from '../ring/ring-record.js';
import {
  writePauseExpiredReason,
  maxWritePauseMs,
  writePauseMs,
  cutConfirmTimeoutMs,
  type ConsistentCut,
  type ConsistentCutPosition,
} from './consistent-cut.js';
import type { ConsistentCutReport } from './consistent-cut-message.js';

/** Dependencies of {@link ConsistentCutCoordinator}. */
export interface ConsistentCutDependencies {
  /** Returns the ring, or null if the controller has no usable one. */
  record: () => RingRecord | null;
  /** Returns whether the worker's current process has sent a heartbeat. */
  hasSentHeartbeat: (worker: WorkerId) => boolean;
  send: (worker: WorkerId, request: ControlRequest) => void;
}

export type ConsistentCutOutcome = 'waiting' | ConsistentCut | { refused: string };

type Positions = readonly ConsistentCutPosition[];

interface Attempt {
  requestId: number;
  startedAt: number;
  primaries: WorkerId[];
  /** Primaries that have not yet responded to the latest request. */
  pending: Set<WorkerId>;
  /**
   * The log positions that each primary reported when it paused writes. If a primary responds more than once,
   * its first response is kept.
   */
  positions: Map<WorkerId, Positions>;
  partitionCount: number;
  /**
   * Time at which the controller told the primaries to resume writes, or null while writes are paused. `at`
   * is monotonic time and `wallMs` is Unix time, both in milliseconds.
   */
  resumed: { at: number; wallMs: number } | null;
}

const triesMax = 20;
const initialBackoffMs = 100;
const maxBackoffMs = 2_000;

/**
 * Takes a consistent cut: one log position per partition, all from the same moment. After a failure it
 * retries with exponential backoff, up to `triesMax` times.
 */
export class ConsistentCutCoordinator {
  private outcome: ConsistentCutOutcome = { refused: 'no consistent cut was requested' };
  private attempt: Attempt | null = null;
  private requestId = 0;
  private tries = 0;
  private tryAt = 0;
  private wall = 0;
  /** How long workers may pause writes in the next attempt to take a consistent cut, in milliseconds. */
  private holdMs = writePauseMs;

  constructor(private readonly dependencies: ConsistentCutDependencies) {}

  /** Updates the wall-clock time. Call it on every step of the controller. */
  setWallClock(wall: number): void {
    this.wall = wall;
  }

  begin(now: number): void {
    this.abandon();
    this.outcome = 'waiting';
    this.tries = 0;
    this.tryAt = now;
  }

  /** Advances the protocol and returns its outcome. Call it on every tick while a cut is needed. */
  tick(now: number): ConsistentCutOutcome {
    if (this.outcome !== 'waiting') return this.outcome;
    const { attempt } = this;
    if (attempt === null) {
      if (now >= this.tryAt) this.start(now);
    } else if (attempt.resumed === null) {
      if (now - attempt.startedAt >= maxWritePauseMs) {
        // A longer pause would only delay the writes of the workers that do respond.
        this.holdMs = writePauseMs;
        this.fail(`${firstPending(attempt)} did not respond`, now);
      }
    } else if (now - attempt.resumed.at >= maxWritePauseMs + cutConfirmTimeoutMs) {
      this.fail(`${firstPending(attempt)} did not confirm its log positions`, now);
    }
    return this.outcome;
  }

  private start(now: number): void {
    const record = this.dependencies.record();
    this.tries += 1;
    if (record === null) return this.fail('the controller has not loaded the latest ring', now);
    const unavailable = record.partitions.findIndex(({ epoch }) => epoch === 0);
    if (unavailable >= 0) return this.fail(`partition ${unavailable} has no primary`, now);
    const primaries = [...new Set(record.partitions.map(({ primary }) => primary.id))];
    const silent = primaries.find((id) => !this.dependencies.hasSentHeartbeat(id));
    if (silent !== undefined) return this.fail(`${silent} has not sent a heartbeat`, now);
    this.requestId += 1;
    const { requestId } = this;
    this.attempt = {
      requestId,
      startedAt: now,
      primaries,
      pending: new Set(primaries),
      positions: new Map(),
      partitionCount: record.partitionCount,
      resumed: null,
    };
    this.sendStep(this.attempt, 'hold');
  }

  handleReport(worker: WorkerId, report: ConsistentCutReport, now: number): void {
    const { attempt } = this;
    if (attempt?.requestId !== report.requestId) return;
    if (report.step !== (attempt.resumed === null ? 'held' : 'confirmed')) return;
    if (!attempt.pending.delete(worker)) return;
    if (report.refused === writePauseExpiredReason) {
      this.holdMs = Math.min(maxWritePauseMs, 2 * Math.max(this.holdMs, Math.ceil(now - attempt.startedAt)));
      return this.fail(`${worker}: the write pause expired`, now);
    }
    if (report.refused !== '') return this.fail(`${worker}: ${report.refused}`, now);
    // A duplicated request makes the worker pause again, possibly at later positions.
    const reported = attempt.positions.get(worker) ?? report.positions;
    if (!samePositions(reported, report.positions))
      return this.fail(`${worker} reported conflicting log positions`, now);
    attempt.positions.set(worker, reported);
    if (attempt.pending.size > 0) return;
    if (attempt.resumed === null) {
      attempt.resumed = { at: now, wallMs: this.wall };
      for (const id of attempt.primaries) attempt.pending.add(id);
      this.sendStep(attempt, 'resume');
    } else {
      this.finish(attempt, attempt.resumed.wallMs, now);
    }
  }

  private finish({ positions: reported, partitionCount }: Attempt, wallMs: number, now: number): void {
    const positions = [...reported.values()].flat();
    const found = new Map(positions.map((position) => [position.partition, position]));
    const isComplete = found.size === partitionCount && positions.length === partitionCount;
    if (!isComplete) return this.fail('primaries changed during the write pause', now);
    this.attempt = null;
    this.holdMs = writePauseMs;
    this.outcome = { wallMs, positions: positions.sort((a, b) => a.partition - b.partition) };
  }

  private fail(reason: string, now: number): void {
    this.abandon();
    if (this.tries >= triesMax) this.outcome = { refused: reason };
    this.tryAt = now + Math.min(maxBackoffMs, initialBackoffMs * 2 ** (this.tries - 1));
  }

  /** Aborts the current attempt to take a consistent cut, and resumes writes if they are still paused. */
  private abandon(): void {
    const { attempt } = this;
    this.attempt = null;
    if (attempt?.resumed === null) this.sendStep(attempt, 'resume');
  }

  private sendStep({ requestId, primaries }: Attempt, step: 'hold' | 'resume'): void {
    for (const id of primaries)
      this.dependencies.send(id, { type: 'consistentCut', requestId, step, holdMs: this.holdMs });
  }
}

function firstPending({ pending }: Attempt): string {
  return [...pending][0] ?? 'a worker';
}

function samePositions(one: Positions, other: Positions): boolean {
  if (one.length !== other.length) return false;
  return one.every(({ partition, epoch, seq }, at) => {
    const same = other[at];
    return same?.partition === partition && same.epoch === epoch && same.seq === seq;
  });
}
