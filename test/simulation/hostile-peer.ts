/**
 * Simulates a faulty or malicious peer that has the cluster key: a worker that is not in the ring, a rogue
 * controller, or a worker that reports out-of-range epochs. The cluster must ignore its messages.
 */
import { encodeRing } from '../../core/protocol/wire/ring-codec.js';
import type { PeerMessage } from '../../core/protocol/messages/peer-message.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { Random } from './random.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

const nonMember = 'x';
const impossible = Number.MAX_SAFE_INTEGER;
const ahead = 1_000;
const staysMs = 200;

export class HostilePeer {
  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {}

  inject(run: WorkerRun | null): void {
    const ring = run?.worker.ring() ?? null;
    if (run === null || ring === null || !run.process.alive || run.process.paused) return;
    this.world.coverage.count('malicious peer');
    const attack = this.random.integer(1, 4);
    if (attack === 1) this.sendOutOfRangeFence(run, ring);
    else if (attack === 2) this.sendOutOfRangeEpoch(run);
    else if (attack === 3) this.leadAsMember(run, ring);
    else this.visit(run, ring);
  }

  /**
   * Connects as a non-member and sends a message that could revoke a vote, erase data or replace the ring.
   */
  private visit(run: WorkerRun, ring: RingRecord): void {
    const { scheduler } = this.world;
    const { storeId, bootCount } = run.identity;
    const partition = this.random.integer(0, ring.partitionCount - 1);
    const epoch = ring.epochCounter + ahead;
    const replica = run.worker.inspect().find((found) => found.partition === partition);
    const newer = { storeId, bootCount: bootCount + ahead, bootId: this.world.newBootId() };
    const beyond = {
      partition,
      epoch: replica?.log.syncedEpoch ?? 0,
      seq: (replica?.log.lastSeq ?? 0) + ahead,
    };
    const distrustReason = 'its disk is stale';
    const args: PeerMessage[] = [
      { type: 'ring', payload: encodeRing(forged(ring, epoch)) },
      { type: 'remembered', ...newer },
      { type: 'compared', storeId, bootId: run.identity.bootId, distrustReason, promisedEpochs: [] },
      { type: 'lostEntries', ...beyond },
      emptyAppend(partition, epoch),
    ];
    const word = this.random.pick(args);
    const send = (messages: PeerMessage[]) =>
      run.process.enter(() => run.worker.peerMessages(nonMember, messages));
    run.process.enter(() => {
      run.worker.peerConnected({ id: nonMember, storeId: 's', bootCount: 1, bootId: this.world.newBootId() });
    });
    send([word]);
    scheduler.schedule(staysMs, 'malicious peer', () => {
      if (!run.process.alive) return;
      // A worker that obeyed has reported its log by now. Tell it to truncate that log.
      const epochStarts = [{ epoch, firstSeq: 1 }];
      const positions = { cutTo: 0, previousSeq: 0, snapshotNumber: 0 };
      send([{ type: 'sync', partition, epoch, ...positions, entries: [], last: true, epochStarts }]);
      run.process.enter(() => run.worker.peerDisconnected(nonMember));
    });
  }

  private sendOutOfRangeFence(run: WorkerRun, { partitions }: RingRecord): void {
    run.process.enter(() => {
      run.worker.controllerConnected(nonMember);
      run.worker.controllerRequest(nonMember, {
        type: 'fence',
        requestId: 1,
        ringVersion: impossible,
        epoch: impossible,
        partitions: [...partitions.keys()],
      });
      run.worker.controllerDisconnected(nonMember);
    });
  }

  private leadAsMember(run: WorkerRun, { partitionCount }: RingRecord): void {
    const member = this.random.pick(this.world.nodes.filter(({ id }) => id !== run.name)).id;
    const message = emptyAppend(this.random.integer(0, partitionCount - 1), impossible);
    run.process.enter(() => run.worker.peerMessages(member, [message]));
  }

  private sendOutOfRangeEpoch({ name, identity: { storeId } }: WorkerRun): void {
    const controller = this.world.controllers[0]?.run ?? null;
    const report = { type: 'ringReply', requestId: 0, storeId, highestEpoch: impossible } as const;
    controller?.process.enter(() => {
      controller.controller.workerReport(name, { ...report, payload: null }, null);
    });
  }
}

function emptyAppend(partition: number, epoch: number): PeerMessage {
  const positions = { previousSeq: 0, commitSeq: 0, allSeq: 0, round: 1, sentAt: 0 };
  return { type: 'append', partition, epoch, ...positions, wantsLease: false, entries: [] };
}

/** Returns a forged ring that assigns all partitions to nonexistent workers. */
function forged(ring: RingRecord, epoch: number): RingRecord {
  const voters = ['x', 'y', 'z'].map((id) => ({ id, storeId: 's' }));
  const primary = { id: 'x', storeId: 's', bootCount: 1 };
  const partitions = ring.partitions.map(() => ({ epoch, attempt: epoch, primary, voters, learners: [] }));
  return { ...ring, version: ring.version + ahead, epochCounter: epoch, partitions };
}
