/**
 * Targeted faults whose timing random injection would need too many seeds to hit. A plot observes the
 * messages that workers send and injects its fault at the critical moment. The rest of the run stays random.
 */
import type { WorkerReport } from '../../core/protocol/messages/control-message.js';
import type { PeerMessage } from '../../core/protocol/messages/peer-message.js';
import type { TargetedFaultKind } from './profile.js';
import type { WorkerNode, WorkerRun } from './worker-node.js';
import type { World } from './world.js';

export type SentMessage = PeerMessage | WorkerReport;
type LeaseRelease = Extract<PeerMessage, { type: 'releaseLeases' }>;

/**
 * Delay after which the new primary has read leases, and the old one has granted none for a lease duration.
 */
const movedMs = 300;
const inFlightMs = 20;
/** Delay after which the successor's log is still shorter than the old primary's uncommitted tail. */
const startDelayMs = 10;
/** Longer than the controller waits for sync progress. */
const strandedMs = 1_500;
const farMs = 100;
const lateMs = 1_000;
/** Delay after which a successor is serving and the fault profile's read leases have expired. */
const muteMs = 5_000;

export class TargetedFaults {
  private active = false;
  private busy = false;
  /** The primary whose outgoing messages are blocked, and its epoch. */
  private tail: { primary: string; epoch: number; partition: number } | null = null;

  constructor(
    private readonly world: World,
    private readonly cutOff: (node: WorkerNode) => void,
  ) {
    const { plot } = world.profile;
    if (plot !== null) world.onMessageSent = (run, message) => this.onMessage(plot, run, message);
  }

  setActive(active: boolean): void {
    this.active = active;
    const { nodes, network, profile } = this.world;
    if (!active || profile.plot !== 'strandedLeader') return;
    // Let controller commands overtake the entries that primaries replicate.
    for (const from of nodes) for (const to of nodes) network.slowDown(from.id, to.id, farMs);
  }

  private onMessage(plot: TargetedFaultKind, run: WorkerRun, message: SentMessage): void {
    if (!this.active || this.busy) return;
    if (plot === 'cutOffHolder' && message.type === 'writesPaused') this.cutOffSoon(run, message);
    if (plot === 'lateLeaseRelease' && message.type === 'releaseLeases') this.holdBack(run, message);
    if (plot === 'strandedLeader' && message.type === 'leading') this.strand(run);
    if (plot === 'longTail' && message.type === 'ack') this.growTail(message.partition, message.epoch);
    if (plot === 'mutePrimary' && message.type === 'ack' && message.leaseMs > 0) this.mute(message.partition);
  }

  /**
   * Partitions a primary that has paused writes and released its read leases, before it receives a fence but
   * after the in-flight acknowledgements have arrived.
   */
  private cutOffSoon(run: WorkerRun, message: Extract<WorkerReport, { type: 'writesPaused' }>): void {
    if (message.items.every(({ refused }) => refused !== '')) return;
    this.world.scheduler.schedule(inFlightMs, 'plot', () => {
      if (this.active && run.process.alive) this.cutOff(run.node);
    });
  }

  /** Temporarily partitions a newly selected leader from the other workers, but not from the controller. */
  private strand(run: WorkerRun): void {
    const { network, nodes, scheduler } = this.world;
    const others = nodes.filter(({ id }) => id !== run.place).map(({ id }) => id);
    this.busy = true;
    for (const other of others) {
      network.block(run.place, other);
      network.block(other, run.place);
    }
    scheduler.schedule(strandedMs, 'plot', () => {
      for (const other of others) {
        network.unblock(run.place, other);
        network.unblock(other, run.place);
      }
    });
    scheduler.schedule(2 * strandedMs, 'plot', () => (this.busy = false));
  }

  /**
   * Delays messages to a primary and then blocks messages from it, so that its last acknowledgements arrive
   * long after the requests were sent.
   */
  private mute(partition: number): void {
    const { network, nodes, controllers, scheduler, ring } = this.world;
    const primary = ring?.partitions[partition]?.primary.id ?? '';
    const others = [...nodes, ...controllers].map(({ id }) => id).filter((id) => id !== primary);
    this.busy = true;
    for (const other of others) network.slowDown(other, primary, lateMs);
    scheduler.schedule(lateMs / 2, 'plot', () => {
      if (this.active) for (const other of others) network.block(primary, other);
    });
    scheduler.schedule(muteMs, 'plot', () => {
      for (const other of others) {
        network.slowDown(other, primary, 0);
        network.unblock(primary, other);
      }
    });
    scheduler.schedule(muteMs + 1_000, 'plot', () => (this.busy = false));
  }

  /**
   * Blocks messages from a primary while it accepts writes that it cannot commit. Once a successor has
   * committed its first entries, the successor is killed and the old primary returns with the longest log.
   */
  private growTail(partition: number, epoch: number): void {
    const { network, nodes, controllers, scheduler, ring } = this.world;
    const primary = ring?.partitions[partition]?.primary.id ?? '';
    if (this.tail === null) {
      this.tail = { primary, epoch, partition };
      for (const { id } of [...nodes, ...controllers]) network.block(primary, id);
      return;
    }
    const { tail } = this;
    if (partition !== tail.partition || epoch <= tail.epoch || primary === tail.primary) return;
    this.busy = true;
    scheduler.schedule(startDelayMs, 'plot', () => {
      const successor = this.world.node(primary);
      successor?.stop('killed');
      if (successor !== undefined) this.world.restartLater(successor, muteMs / 2);
      for (const { id } of [...nodes, ...controllers]) network.unblock(tail.primary, id);
    });
    scheduler.schedule(muteMs, 'plot', () => {
      this.tail = null;
      this.busy = false;
    });
  }

  /**
   * Replays a stale lease release. After a primary releases its read leases, its successor gets leases only
   * from the third voter. The successor is then partitioned just as that voter receives the old release
   * again.
   */
  private holdBack(run: WorkerRun, message: LeaseRelease): void {
    const { scheduler, network, profile } = this.world;
    this.busy = true;
    scheduler.schedule(movedMs, 'plot', () => {
      const record = this.world.ring?.partitions[message.partition];
      const successor = record?.primary.id ?? run.place;
      const third = record?.voters.find(({ id }) => id !== successor && id !== run.place)?.id;
      if (!this.active || successor === run.place || third === undefined) {
        this.busy = false;
        return;
      }
      network.block(run.place, successor);
      network.block(successor, run.place);
      scheduler.schedule(profile.limits.readLeaseDurationMs + 100, 'plot', () =>
        this.inject(run.place, successor, third, message),
      );
    });
  }

  private inject(old: string, successor: string, third: string, message: LeaseRelease): void {
    const { world } = this;
    this.busy = false;
    world.network.unblock(old, successor);
    world.network.unblock(successor, old);
    const node = world.node(successor);
    const grantor = world.node(third)?.run;
    if (!this.active || node?.run === null || node === undefined || grantor === undefined || grantor === null)
      return;
    this.cutOff(node);
    grantor.process.enter(() => grantor.worker.peerMessages(old, [{ ...message }]));
  }
}
