/**
 * Runs full backups in the controller, one at a time, and lists the backups in a backup target (a directory,
 * volume or bucket). The state machine in `core/backup/backup-machine.ts` makes the decisions; this module
 * passes it timer ticks, worker reports and consistent cuts (one log position per partition).
 */
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type { BackupCommand, BackupReport, BackupReportOf } from '../../core/backup/backup-message.js';
import {
  BackupStateMachine,
  type BackupProgress,
  type ConsistentCutProvider,
  type AddressedBackupCommand,
} from '../../core/backup/backup-machine.js';
import type { ConsistentCut } from '../../core/backup/consistent-cut.js';
import { formatBackupId, timelineDirectory } from '../../core/backup/target-layout.js';
import type { RetentionPolicy } from '../../core/backup/retention.js';
import {
  avoidImpaired,
  TargetFailures,
  type BackupSourceSelectionInput,
} from '../../core/backup/select-source-workers.js';
import { formatTarget, type TargetSpec } from '../../core/backup/target-spec.js';
import type { ControllerStatusInput } from '../../core/control/status/controller-status-input.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { toAsciiJson } from '../../platform/http/response.js';
import { randomId } from '../../platform/random.js';
import type { BackupStats } from '../metrics/backup-stats.js';
import type { Clock } from '../ports.js';

export interface BackupRunnerOptions {
  clusterId: string;
  deploymentId: string;
  release: string;
  clock: Clock;
  stats: BackupStats;
  view: () => ControllerStatusInput;
  takeCut: (done: (outcome: ConsistentCut | { refused: string }) => void) => void;
  send: (worker: WorkerId, command: BackupCommand) => void;
  log: (message: string, fields: Record<string, string | number>) => void;
}

/** A request to start a backup. */
export interface BackupRequest {
  target: TargetSpec;
  /** Timeout after which the backup fails, in milliseconds. */
  timeoutMs: number;
  /**
   * Unix time in milliseconds before which the retention policy must not delete the backup; 0 for no such
   * limit.
   */
  keepUntilMs: number;
}

/** The backups that a worker found in a backup target. A non-empty `reason` means that the listing failed. */
export type BackupListing = BackupReportOf<'listed'>;

interface PendingListing {
  run: string;
  worker: WorkerId;
  deadline: number;
  location: string;
  startedAtMs: number;
  done: (listing: BackupListing) => void;
}

const tickMs = 250;
const listTimeoutMs = 600_000;
/**
 * Interval at which the backup target is listed to check that it is accessible, in milliseconds. The check is
 * skipped while log archiving is enabled, because the archive's regular writes reveal the same problems.
 */
const targetCheckIntervalMs = 600_000;
/** Maximum number of finished backups kept for status reporting. */
const maxRecent = 20;

/** Starts backups, tracks their progress, and has workers list and prune backup targets. */
export class BackupRunner {
  private run: BackupStateMachine | null = null;
  /** The backup target of the running backup, serialized as a string. */
  private target = '';
  private listings: PendingListing[] = [];
  private readonly failures = new TargetFailures();
  private tickedAt = -Infinity;
  /** Recently finished backups, latest first. */
  readonly recent: BackupProgress[] = [];
  /**
   * The configured backup destination (`target`), and how far back point-in-time recovery must be possible
   * (`keepMs`, in milliseconds). Null if no destination is configured.
   */
  private configured: { target: TargetSpec; keepMs: number } | null = null;
  /** The location of the backup in progress. */
  private location = '';
  private listedAt = Infinity;

  constructor(private readonly options: BackupRunnerOptions) {}

  /**
   * Sets the configured backup target. Only backups in that target count toward the reported backup health.
   */
  configure(configured: { target: TargetSpec; keepMs: number } | null): void {
    this.configured = configured;
    this.options.stats.useTarget(configured === null ? '' : locationOf(configured.target));
  }

  private affectsHealth(location: string): boolean {
    return this.configured === null || locationOf(this.configured.target) === location;
  }

  get isIdle(): boolean {
    return this.run === null && this.listings.length === 0;
  }

  /** Progress of the running backup, or null if none is running. */
  get current(): BackupProgress | null {
    return this.run?.progress() ?? null;
  }

  /** Returns the progress of a running or recently finished backup, or null if the ID is unknown. */
  progress(id: string): BackupProgress | null {
    const { current } = this;
    return current?.id === id ? current : (this.recent.find((progress) => progress.id === id) ?? null);
  }

  /** Starts a backup. Returns its ID, or the reason why the request was rejected. */
  start({ target, timeoutMs, keepUntilMs }: BackupRequest): { id: string } | { refused: string } {
    const { clusterId, release, clock, view } = this.options;
    const { record, life, halted } = view();
    const { current } = this;
    // Reuse the running backup if it has no consistent cut yet: it will include all writes up to now.
    const isReusable = current?.phase === 'Running' && current.markMs === null && keepUntilMs === 0;
    if (current !== null && isReusable && this.target === toAsciiJson(target)) return { id: current.id };
    if (this.run !== null) return { refused: 'Another backup is in progress.' };
    if (halted !== '') return { refused: `The controller has halted: ${halted}` };
    if (record === null) return { refused: 'The cluster has not been initialized yet.' };
    const wallMs = clock.wall();
    const now = clock.now();
    const id = formatBackupId(new Date(wallMs).toISOString());
    if (this.progress(id) !== null) return { refused: 'Another backup was started in the same second.' };
    const destination = { id, run: randomId(), ...this.destinationOf(target) };
    const times = { startedAtMs: wallMs, keepUntilMs, deadline: now + timeoutMs };
    const cut = new ConsistentCutAdapter(this.options.takeCut);
    this.target = destination.target;
    this.location = locationOf(target);
    const { recipients } = target;
    const encryption = recipients === undefined ? {} : { recipients };
    const backup = { ...destination, ...times, release, clusterId, life, cut, encryption, crc32 };
    this.run = new BackupStateMachine(backup, record.partitionCount, now);
    this.options.log('backup started', { id, target: destination.target });
    this.tickedAt = -Infinity;
    return { id };
  }

  private destinationOf(target: TargetSpec): { target: string; directory: string } {
    const { clusterId, deploymentId, view } = this.options;
    const directory = timelineDirectory(clusterId, view().life, deploymentId);
    return { target: toAsciiJson(target), directory };
  }

  /**
   * Asks a worker to list this cluster's backups in `target`, and calls `done` once with the result. Backups
   * from before the cluster was last created or restored are not listed.
   *
   * @param keep - The retention policy. Backups that have expired under it are deleted before the listing.
   *   Null deletes no backups.
   */
  list(target: TargetSpec, keep: RetentionPolicy | null, done: (listing: BackupListing) => void): void {
    const { clock, view, send } = this.options;
    const worker = this.failures.select(availableWorkers(view()), clock.now());
    const run = randomId();
    this.listedAt = clock.now();
    if (worker === undefined) return done(failedListing(run, 'no worker is available'));
    const times = { deadline: clock.now() + listTimeoutMs, startedAtMs: clock.wall() };
    this.listings.push({ run, worker, ...times, location: locationOf(target), done });
    const destination = this.destinationOf(target);
    const command = { run, ...destination, wallMs: clock.wall(), busy: this.current?.id ?? '' };
    const logMs = this.configured?.keepMs ?? null;
    send(worker, { type: 'pruneAndList', ...command, keep: keep && { groups: [], ...keep }, logMs });
  }

  /** Advances the running backup and times out listings. Call it on every controller tick. */
  tick(): void {
    const now = this.options.clock.now();
    if (this.configured?.keepMs === 0 && now - this.listedAt >= targetCheckIntervalMs)
      this.list(this.configured.target, null, () => undefined);
    if (this.isIdle || now - this.tickedAt < tickMs) return;
    this.tickedAt = now;
    const expired = this.listings.filter(({ deadline }) => now >= deadline);
    for (const { run } of expired) this.finishListing(failedListing(run, 'the listing timed out'));
    const input = toSourceSelectionInput(this.options.view());
    this.execute(this.run?.tick(now, this.options.clock.wall(), input) ?? []);
  }

  private execute(commands: readonly AddressedBackupCommand[]): void {
    for (const { worker, command } of commands) this.options.send(worker, command);
    const { run } = this;
    if (run?.isFinished !== true) return;
    this.run = null;
    const progress = run.progress();
    const { id, phase, reason, bytes, startedAtMs, endedAtMs } = progress;
    this.recent.unshift(progress);
    this.recent.length = Math.min(this.recent.length, maxRecent);
    this.options.stats.recordBackup(progress, this.affectsHealth(this.location));
    this.options.log('backup finished', { id, phase, reason, bytes, tookMs: endedAtMs - startedAtMs });
  }

  handleReport(worker: WorkerId, report: BackupReport): void {
    if (report.type === 'listed') return this.finishListing(report);
    const { clock } = this.options;
    this.run?.handleReport(worker, report, clock.now(), clock.wall());
    // Record a finished backup immediately instead of at the next tick.
    if (this.run?.isFinished === true) this.execute(this.run.cancel('', clock.wall()));
  }

  private finishListing(listing: BackupListing): void {
    const pending = this.listings.find(({ run }) => run === listing.run);
    if (pending === undefined) return;
    this.listings = this.listings.filter((other) => other !== pending);
    this.options.send(pending.worker, { type: 'end', run: pending.run });
    if (listing.reason === '') this.failures.clear(pending.worker);
    const { stats } = this.options;
    if (this.affectsHealth(pending.location)) {
      if (listing.reason === '') stats.recordListing(listing.backups, pending.startedAtMs);
      else stats.listError = listing.reason;
    }
    pending.done(listing);
  }

  handleDisconnect(worker: WorkerId): void {
    this.run?.disconnected(worker, this.options.clock.now());
    for (const pending of this.listings.filter((one) => one.worker === worker))
      this.finishListing(failedListing(pending.run, `${worker} disconnected during the listing`));
  }

  /** Cancels the running backup. Called when the controller stops. */
  stop(): void {
    this.execute(this.run?.cancel('The controller was stopped.', this.options.clock.wall()) ?? []);
  }
}

/** Returns the workers that are connected and alive, and can therefore be given backup or restore work. */
export function availableWorkers({ workers }: ControllerStatusInput) {
  const all = workers.all();
  return avoidImpaired(
    all.filter(({ connected, liveness, bootId }) => connected && liveness === 'alive' && bootId !== ''),
  );
}

/**
 * Returns the ring configuration and worker states from which the replicas to back up are selected. Returns
 * null if the controller does not have that information yet.
 */
export function toSourceSelectionInput(state: ControllerStatusInput): BackupSourceSelectionInput | null {
  const { record, workers, view } = state;
  return record === null || view === null ? null : { record, workers };
}

/** Returns a string that identifies the location of a backup target, ignoring its encryption settings. */
export function locationOf(target: TargetSpec): string {
  if ('folder' in target) return path.resolve(target.folder);
  return formatTarget('claim' in target ? { claim: target.claim } : target);
}

function failedListing(run: string, reason: string): BackupListing {
  return { type: 'listed', run, reason, backups: [], expired: [] };
}

/**
 * Obtains a consistent cut (one log position per partition) for a backup, through a polling interface.
 * `begin` requests the cut from the controller, and `tick` returns `waiting` until the result has arrived.
 */
export class ConsistentCutAdapter implements ConsistentCutProvider {
  private generation = 0;
  private result: ReturnType<ConsistentCutProvider['tick']> = 'waiting';

  constructor(private readonly take: BackupRunnerOptions['takeCut']) {}

  begin(): void {
    this.generation += 1;
    this.result = 'waiting';
    const { generation } = this;
    this.take((outcome) => {
      if (generation === this.generation) this.result = outcome;
    });
  }

  tick(): ReturnType<ConsistentCutProvider['tick']> {
    return this.result;
  }
}
