/**
 * Test harness: two coordinators with scripted replicas, connected by a fake network that uses the real wire
 * encoding. Time advances only when the test advances it.
 */
import { assert } from '../../../core/assert.js';
import { defaultLimits, type Limits } from '../../../core/limits.js';
import type {
  ReadOperation,
  ReadOutcome,
  WriteOperation,
  WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import { peerFrameCodec, type PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { Coordinator } from '../../../node/cluster/coordinator/coordinator.js';
import type { CoordinatorOptions } from '../../../node/cluster/coordinator/coordinator-options.js';
import type { LocalReplicas } from '../../../node/ports.js';
import { createBudget } from '../../support/memory-budget.js';

export interface PendingWrite {
  partition: number;
  epoch: number;
  operation: WriteOperation;
  done: (outcome: WriteOutcome) => void;
}
export interface PendingRead {
  partition: number;
  epoch: number;
  operation: ReadOperation;
  done: (outcome: ReadOutcome) => void;
}

/** Local replicas that record each request and leave it pending until the test completes it. */
export class ScriptedReplicas implements LocalReplicas {
  record: RingRecord | null = null;
  readonly writes: PendingWrite[] = [];
  readonly reads: PendingRead[] = [];

  readonly lockState = () => 'unlocked' as const;
  readonly scanDeadlines = () => null;
  readonly onDeadlineCommitted = () => undefined;

  ring(): RingRecord | null {
    return this.record;
  }

  write(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: (outcome: WriteOutcome) => void,
  ): void {
    this.writes.push({ partition, epoch, operation, done });
  }

  read(
    partition: number,
    epoch: number,
    operation: ReadOperation,
    done: (outcome: ReadOutcome) => void,
  ): void {
    this.reads.push({ partition, epoch, operation, done });
  }

  readRange(): void {
    throw new Error('range reads are not supported by this harness');
  }

  readChanges(): void {
    throw new Error('watches are not supported by this harness');
  }

  readHistory(): void {
    throw new Error('history reads are not supported by this harness');
  }

  logTime(): null {
    return null;
  }

  awaitCommit(): void {
    throw new Error('watches are not supported by this harness');
  }

  takeWrite(): PendingWrite {
    const requested = this.writes.shift();
    assert(requested !== undefined, 'a write reached this replica');
    return requested;
  }

  takeRead(): PendingRead {
    const requested = this.reads.shift();
    assert(requested !== undefined, 'a read reached this replica');
    return requested;
  }
}

interface Side {
  coordinator: Coordinator;
  replicas: ScriptedReplicas;
}

/** Two connected workers, `a` and `b`. A third worker, `c`, is always unreachable. */
export class CoordinatorHarness {
  now = 1_000;
  connected = true;
  readonly a: Side;
  readonly b: Side;
  /** Encoded frames in transit, with their source and destination. */
  readonly wire: { to: WorkerId; from: WorkerId; frame: Uint8Array }[] = [];
  readonly limits: Limits;

  constructor(options: Partial<CoordinatorOptions> = {}) {
    this.limits = options.limits ?? defaultLimits;
    this.a = this.side('a', options);
    this.b = this.side('b', options);
  }

  private side(id: WorkerId, options: Partial<CoordinatorOptions>): Side {
    const replicas = new ScriptedReplicas();
    const coordinator = new Coordinator({
      id,
      bootId: id,
      limits: this.limits,
      clock: { now: () => this.now, wall: () => 1_700_000_000_000 + this.now },
      local: replicas,
      memory: createBudget(),
      send: (peer, message) => this.send(id, peer, message),
      isConnected: (peer) => this.connected && peer !== 'c',
      ...options,
    });
    return { coordinator, replicas };
  }

  private send(from: WorkerId, to: WorkerId, message: PeerMessage): void {
    if (this.connected && to !== 'c') this.wire.push({ from, to, frame: encode(peerFrameCodec, [message]) });
  }

  /** Delivers all frames in transit. Set `times` above 1 to duplicate them. */
  deliver(times = 1): void {
    for (const { from, to, frame } of this.wire.splice(0)) {
      const side = to === 'a' ? this.a : this.b;
      for (let time = 0; time < times; time += 1)
        for (const message of decode(peerFrameCodec, frame)) side.coordinator.peerMessage(from, message);
    }
  }

  onTheWire(): PeerMessage[] {
    return this.wire.flatMap(({ frame }) => decode(peerFrameCodec, frame));
  }

  disconnect(): void {
    this.connected = false;
    this.wire.length = 0;
    this.a.coordinator.peerDisconnected('b');
    this.b.coordinator.peerDisconnected('a');
  }

  reconnect(): void {
    this.connected = true;
    this.a.coordinator.peerConnected('b');
    this.b.coordinator.peerConnected('a');
  }

  publish(ring: RingRecord): void {
    for (const side of [this.a, this.b]) {
      side.replicas.record = ring;
      side.coordinator.ringChanged();
    }
  }

  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += this.limits.tickIntervalMs) {
      this.now += this.limits.tickIntervalMs;
      this.a.coordinator.tick();
      this.b.coordinator.tick();
    }
  }
}

export const key = new TextEncoder().encode('colour');

export function put(changes: Partial<WriteOperation> = {}): WriteOperation {
  return {
    type: 'put',
    key,
    value: new Uint8Array([1, 2, 3]),
    contentType: 'text/plain',
    precondition: { type: 'none', versions: null },
    idempotencyKey: '',
    ...changes,
  };
}

export function get(changes: Partial<ReadOperation> = {}): ReadOperation {
  return { key, consistency: 'linearizable', minVersion: null, headOnly: false, ...changes };
}

export const applied: Extract<WriteOutcome, { type: 'applied' }> = {
  type: 'applied',
  version: { epoch: 1, seq: 7 },
  partition: 0,
  created: true,
  replayed: false,
  acks: 2,
};
export const found: ReadOutcome = {
  type: 'found',
  row: { version: { epoch: 1, seq: 7 }, contentType: 'text/plain', value: new Uint8Array([9]) },
  valueBytes: 1,
  partition: 0,
  staleMs: null,
};
