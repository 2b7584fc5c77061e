/**
 * What a worker tells its controllers: everything once, then what has changed; and which peers it hears.
 */
import type { ReplicaReport } from '../protocol/control-message.js';
import type { Context, ControllerState } from './state/context.js';
import type { Progress } from './state/leader.js';
import { isServing } from './primary/read-lease.js';
import type { Replica } from './state/replica.js';

/** A follower that lacks no more entries than these counts as in sync. */
const caughtUpLagMax = 4_096;

function isCaughtUp(replica: Replica, { synced, state, matchSeq }: Progress): boolean {
  return synced && state === 'inSync' && replica.log.lastSeq - matchSeq <= caughtUpLagMax;
}

export function replicaReport(replica: Replica): ReplicaReport {
  const serving = isServing(replica);
  const followers = [];
  for (const progress of replica.leader?.peers.values() ?? []) {
    const lag = Math.max(0, replica.log.lastSeq - progress.matchSeq);
    followers.push({
      id: progress.id,
      storeId: progress.storeId,
      caughtUp: isCaughtUp(replica, progress),
      lag,
    });
  }
  return {
    partition: replica.partition,
    promisedEpoch: replica.promisedEpoch,
    syncedEpoch: replica.log.durable.syncedEpoch,
    lastSeq: replica.log.durable.lastSeq,
    commitSeq: replica.log.commitSeq,
    appliedSeq: replica.log.appliedSeq,
    serving,
    followers,
    corrupt: replica.corrupt || replica.lostLog,
    copying: (replica.receiver?.copy ?? null) !== null,
  };
}

export class Heartbeat {
  private dueAt = -Infinity;
  private isWanted = false;
  private toldDiskPressure = false;

  constructor(private readonly context: Context) {}

  tick(): void {
    const { now, limits } = this.context;
    const { heartbeatMs, tickMs } = limits;
    // A tick that comes a moment early must not leave it to the next, which is far away while the worker is
    // idle.
    const isDue = now >= this.dueAt - tickMs / 2;
    // A disk that fills up is told at once: disks fill up together, and a partition must not move to the
    // next.
    const { isHigh } = this.context.diskPressure;
    if (!isDue && !this.isWanted && isHigh === this.toldDiskPressure) return;
    this.isWanted = false;
    this.toldDiskPressure = isHigh;
    // The next is due by the clock: one that is late or out of turn does not put it off.
    if (isDue) this.dueAt = Math.max(this.dueAt + heartbeatMs, now + heartbeatMs / 2);
    for (const [controller, state] of this.context.controllers) this.send(controller, state);
    this.tellPeers();
    this.context.deleted.clear();
  }

  /** Peers remember how far this worker's store has come, and notice if it comes back with less. */
  tellPeers(): void {
    const { peers, standing } = this.context;
    const own = standing.ownStore();
    for (const [id, peer] of peers) {
      if (peer.toldPosition >= own.position) continue;
      peer.toldPosition = own.position;
      this.context.send(id, own);
    }
  }

  /** The next tick sends a heartbeat: something happened that the controller waits for. */
  sendSoon(): void {
    this.isWanted = true;
  }

  private send(controller: string, state: ControllerState): void {
    const { context } = this;
    // The store comes first, since it says what the rest is worth.
    this.tellOfStore(controller, state);
    const replicas: ReplicaReport[] = [];
    for (const replica of context.replicas.values()) {
      this.noteCaughtUp(replica);
      if (!state.full && state.reported.get(replica.partition) === replica.reportVersion) continue;
      state.reported.set(replica.partition, replica.reportVersion);
      replicas.push(replicaReport(replica));
    }
    const { storeId, bootCount, runId } = context.self;
    context.report(controller, {
      type: 'heartbeat',
      storeId,
      bootCount,
      runId,
      ringVersion: context.ring?.version ?? 0,
      full: state.full,
      replicas,
      deleted: [...context.deleted],
      peers: this.reachability(),
      leaving: context.leaving,
      diskFull: context.diskPressure.isHigh,
    });
    state.full = false;
    this.reportConfiguration(controller, state);
  }

  private reportConfiguration(controller: string, state: ControllerState): void {
    const { context } = this;
    const rejected = state.takesConfiguration ? context.rejectedConfiguration?.() : undefined;
    if (rejected === undefined || rejected.join() === state.reportedConfiguration) return;
    state.reportedConfiguration = rejected.join();
    const { storeId, bootCount } = context.self;
    context.report(controller, { type: 'configuration', storeId, bootCount, rejected });
  }

  private tellOfStore(controller: string, state: ControllerState): void {
    const { context } = this;
    const report = context.standing.report();
    const beside = report.putAside.map(({ number, bytes }) => `${number}:${bytes}`).join();
    const { position, home, hasDiskPressure, votes, doubt } = report;
    const said = `${position} ${home} ${hasDiskPressure} ${beside} ${votes} ${doubt}`;
    // Until it has its vote it goes on asking: an answer may have been lost.
    if (said === state.toldOfStore && votes) return;
    state.toldOfStore = said;
    context.report(controller, report);
  }

  /** A follower may fall behind without any event: each heartbeat looks whether it has. */
  private noteCaughtUp(replica: Replica): void {
    for (const progress of replica.leader?.peers.values() ?? []) {
      const found = isCaughtUp(replica, progress);
      if (found === progress.toldCaughtUp) continue;
      progress.toldCaughtUp = found;
      this.context.changed(replica);
    }
  }

  private reachability() {
    const { context } = this;
    return Object.keys(context.ring?.members ?? {})
      .filter((id) => id !== context.self.id)
      .map((id) => {
        const peer = context.peers.get(id);
        const silentMs = peer === undefined ? 0 : Math.max(0, context.now - peer.heardAt);
        return { id, connected: peer !== undefined && !peer.distrusted, silentMs };
      });
  }
}
