/**
 * A simulated cluster for scripted tests of cross-partition transactions. A test can hold back, drop and repeat
 * individual peer messages. Requests wait for locks for 1.2 s and time out after 3 s.
 */
import { defaultLimits } from '../../../core/limits.js';
import type { PeerMessage, PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import type { Consistency, WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import type { Transaction } from '../../../core/protocol/model/transaction.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import {
  classifyTransactionOutcome,
  encodeCrossPartitionWrite,
  encodeTransactionWrite,
  type TransactionCommitOrFailure,
} from '../../../node/service/store-operations.js';
import { op } from '../../support/operations.js';
import { present } from '../../simulation/present.js';
import { ScenarioCluster } from '../../simulation/scenarios/scenario-cluster.js';
import type { WorkerRun } from '../../simulation/worker-node.js';
import { unpackRows } from '../../../core/protocol/wire/packed-rows.js';

const partitionCount = 32;

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array): string => new TextDecoder().decode(value);

export const put = (key: string, value: string, ttlMs: number | 'keep' | null = null) =>
  op('put', key, { value: bytes(value), ttlMs });
export const add = (key: string, by: number) => op('increment', key, { by });
export const absent = (key: string) => ({ key: bytes(key), version: null, exists: false });

/** Returns a key or prefix in a partition. */
export function keyIn(partition: number, name = 'key'): string {
  for (let tag = 0; ; tag += 1)
    if (partitionOf(bytes(`{${tag}}`), partitionCount) === partition) return `{${tag}}${name}`;
}

export interface Envelope<M = PeerMessage> {
  from: WorkerId;
  to: WorkerId;
  message: M;
}

/** A request in progress. `result` is undefined until it has completed. */
export interface Call<T> {
  result?: T;
}

export interface Hold {
  /** Stops holding messages back, and delivers those that were held. */
  release(): void;
  /** Stops holding messages back, and discards those that were held. */
  drop(): void;
}

type Request = Partial<Transaction> & { idempotencyKey?: string };

export class TransactionCluster {
  readonly scenario = new ScenarioCluster();
  /** Three partitions in ascending order, with different primaries. `low` and `high` stay apart in a failover. */
  readonly low: number;
  readonly middle: number;
  readonly high: number;
  private readonly arrived: Envelope[] = [];
  private readonly holds = new Map<(envelope: Envelope) => boolean, Envelope[]>();
  private readonly receivers = new Map<WorkerId, (from: WorkerId, messages: PeerMessage[]) => void>();
  /** The worker that receives the requests. It leads neither `low` nor `high`. */
  private readonly entry: WorkerId;

  constructor() {
    this.scenario.execute(`cluster workers=6 partitions=${partitionCount}`);
    [this.low, this.middle, this.high] = this.choosePartitions();
    this.entry = this.primaryId(this.middle);
    for (const { id } of this.scenario.cluster.nodes) this.intercept(id);
  }

  private choosePartitions(): [number, number, number] {
    const { partitions } = present(this.scenario.cluster.ring);
    const isApart = (one: number, other: number) =>
      present(partitions[one]).voters.every(({ id }) => id !== this.primaryId(other));
    for (const high of [...partitions.keys()].reverse())
      for (let middle = 1; middle < high; middle += 1)
        for (let low = 0; low < middle; low += 1) {
          const primaries = new Set([low, middle, high].map((partition) => this.primaryId(partition)));
          if (primaries.size === 3 && isApart(low, high) && isApart(high, low)) return [low, middle, high];
        }
    throw new Error('the ring has no suitable partitions');
  }

  private intercept(to: WorkerId): void {
    const { worker } = this.runOf(to);
    const receive = worker.peerMessages.bind(worker);
    this.receivers.set(to, receive);
    worker.peerMessages = (from, messages) => {
      const passes = (message: PeerMessage) => {
        const envelope = { from, to, message };
        if (message.type.startsWith('txn')) this.arrived.push(envelope);
        return [...this.holds].find(([matches]) => matches(envelope))?.[1].push(envelope) === undefined;
      };
      receive(from, messages.filter(passes));
    };
  }

  primaryId(partition: number): WorkerId {
    return present(this.scenario.cluster.ring?.partitions[partition]).primary.id;
  }

  primary(partition: number): WorkerRun {
    return this.runOf(this.primaryId(partition));
  }

  private runOf(id: WorkerId): WorkerRun {
    return present(this.scenario.cluster.node(id)?.run);
  }

  private get workers() {
    return this.scenario.cluster.nodes.flatMap(({ run }) => (run === null ? [] : [run.worker]));
  }

  pass(ms: number): void {
    this.scenario.execute(`run ${ms}`);
  }

  /** Runs a scenario command, such as `crash`, on the primary of a partition. */
  onPrimary(command: string, partition: number): void {
    this.scenario.execute(`${command} ${this.primaryId(partition).slice(1)}`);
  }

  /** Crashes the primary of a partition, and waits until another worker serves it. */
  failOver(partition: number): void {
    const before = this.primaryId(partition);
    this.onPrimary('crash', partition);
    while (this.primaryId(partition) === before) this.pass(50);
    this.pass(50);
  }

  /** Holds back the messages of one type, optionally only those for one partition. Holding `ack` delays commits. */
  hold(type: PeerMessage['type'], partition?: number, attempt?: string): Hold {
    const matches = ({ message }: Envelope) =>
      message.type === type &&
      (attempt === undefined || ('attempt' in message && message.attempt === attempt)) &&
      (partition === undefined || ('partition' in message && message.partition === partition));
    const held: Envelope[] = [];
    this.holds.set(matches, held);
    const drop = () => void this.holds.delete(matches);
    const release = () => {
      drop();
      for (const envelope of held) this.deliver(envelope);
    };
    return { drop, release };
  }

  /** Delivers a message, regardless of any hold. */
  deliver({ from, to, message }: Envelope): void {
    this.scenario.cluster.node(to)?.run?.process.enter(() => this.receivers.get(to)?.(from, [message]));
  }

  /** Returns the transaction messages of one type that have reached a worker, including those held back. */
  seen<T extends PeerMessage['type']>(type: T): Envelope<PeerMessageOf<T>>[] {
    return this.arrived.filter((each): each is Envelope<PeerMessageOf<T>> => each.message.type === type);
  }

  /** Starts a request, and lets it run for long enough to complete unless it has to wait. */
  start<T>(
    submit: (run: WorkerRun, done: (result: T) => void) => void,
    run = this.runOf(this.entry),
    ms = 60,
  ) {
    const call: Call<T> = {};
    run.process.enter(() => submit(run, (result) => (call.result = result)));
    this.pass(ms);
    return call;
  }

  finish<T>(call: Call<T>): T {
    for (let waitedMs = 0; call.result === undefined && waitedMs < 4_000; waitedMs += 20) this.pass(20);
    return present(call.result);
  }

  encode({ conditions = [], operations = [], reads = [], idempotencyKey = '' }: Request): WriteOperation {
    const ring = present(this.scenario.cluster.ring);
    return encodeCrossPartitionWrite({ conditions, operations, reads }, idempotencyKey, defaultLimits, ring);
  }

  /** Starts a cross-partition transaction, and lets it run for `ms`. */
  transact(request: Request, ms?: number): Call<TransactionCommitOrFailure> {
    return this.submit(this.encode(request), ms);
  }

  /** Starts a single-partition transaction. */
  local(...operations: TransactionOperation[]): Call<TransactionCommitOrFailure> {
    return this.submit(encodeTransactionWrite({ conditions: [], operations, reads: [] }, '', defaultLimits));
  }

  private submit(operation: WriteOperation, ms?: number): Call<TransactionCommitOrFailure> {
    return this.start(
      ({ gateway }, done) => gateway.write(operation, (outcome) => done(classifyTransactionOutcome(outcome))),
      undefined,
      ms,
    );
  }

  /** Starts a plain put, or a delete if `value` is null. */
  write(key: string, value: string | null, ms?: number): Call<WriteOutcome> {
    const operation: WriteOperation = {
      type: value === null ? 'delete' : 'put',
      key: bytes(key),
      value: bytes(value ?? ''),
      contentType: '',
      precondition: { type: 'none', versions: null },
      idempotencyKey: '',
    };
    return this.start(({ gateway }, done) => gateway.write(operation, done), undefined, ms);
  }

  /** Starts a read. Its result is the value, `missing` or `notApplied`. */
  read(key: string, consistency: Consistency = 'linearizable'): Call<string> {
    const operation = { key: bytes(key), consistency, minVersion: null, headOnly: false };
    return this.start(({ gateway }, done) =>
      gateway.read(operation, (outcome) =>
        done(outcome.type === 'found' ? text(outcome.row.value) : outcome.type),
      ),
    );
  }

  values(...keys: string[]): string[] {
    return keys.map((key) => this.finish(this.read(key)));
  }

  /** Starts a listing. Its result is the keys or their number, or the reason for a rejection. */
  list(
    prefix: string,
    wanted: 'keys' | 'values' | 'count' = 'keys',
    limit = 1_000,
  ): Call<string[] | number | string> {
    const grouping = { prefix: bytes(prefix), delimiter: bytes('') };
    const read = { range: rangeOfPrefix(bytes(prefix)), wanted, isReverse: false, limit, bytesMax: 1e6 };
    return this.start(({ gateway }, done) =>
      gateway.list({ ...read, ...grouping, consistency: 'linearizable' }, (result) => {
        if (result.type === 'notApplied') done(result.reason);
        else done(wanted === 'count' ? result.count : unpackRows(result).map(({ key }) => text(key)));
      }),
    );
  }

  /** Returns the sum of a transaction counter over all workers. */
  count(select: (stats: WorkerRun['worker']['stats']['transactions']) => number): number {
    return this.workers.reduce((sum, { stats }) => sum + select(stats.transactions), 0);
  }

  lastSeq(partition: number): number {
    const replicas = this.primary(partition).worker.inspect();
    return present(replicas.find((replica) => replica.partition === partition)).log.lastSeq;
  }

  /** Waits for cleanup. Returns the intents and commit records in the tables, and the partitions with locks. */
  leftovers(): string[] {
    this.pass(2_000);
    return Array.from({ length: partitionCount }, (_, partition) => {
      const { rows } = present(this.scenario.cluster.node(this.primaryId(partition))).disk.engine.tableView(
        partition,
      );
      const replica = this.primary(partition)
        .worker.inspect()
        .find((each) => each.partition === partition);
      const names = [...rows.keys()].filter((key) => key.startsWith('\0i') || key.startsWith('\0x'));
      return replica?.leader?.locks === null ? names : [...names, `locks in ${partition}`];
    }).flat();
  }
}
