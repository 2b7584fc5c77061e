/**
 * A low-level client that calls the gateway of a worker directly, and records single-key reads and writes,
 * listings and history reads for the linearizability checkers.
 *
 * It complements the real client (`applications/`) with what the replication mutations and the scenarios need
 * and the real client hides: the outcome of each single attempt, requests to a chosen worker, replays of old
 * idempotency keys, and requests while another process hangs inside a call.
 */
import { partitionOf } from '../../core/ring/hash.js';
import type {
  Precondition,
  ReadOperation,
  ReadOutcome,
  Version,
  WriteOperation,
  WriteOutcome,
} from '../../core/protocol/model/operation.js';
import type { HistoryResult } from '../../core/protocol/messages/history-message.js';
import type { RangeResult } from '../../core/protocol/model/range-query.js';
import type { HistoryCall, ReadCall, WriteCall } from './checkers/history.js';
import type { Random } from './random.js';
import { chooseQuery, impliedReads } from './listed-keys.js';
import { checkHistoryRead } from './version-history.js';
import { paddedValue, valueText } from './storage/value-text.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

const attemptsMax = 4;
/** Maximum number of applied writes kept for replay. */
const writtenMax = 30;
const none: Precondition = { type: 'none', versions: null };

export function keyBytes(key: string): Uint8Array {
  return Uint8Array.from(key, (character) => character.charCodeAt(0));
}

type Answer<T> = { type: 'answered'; outcome: T } | { type: 'refused' } | { type: 'silent' };

export class SimulatedClient {
  succeeded = 0;
  failed = 0;
  private callsLeft = 0;
  private working = false;
  /** The latest version that this client has seen, by key. */
  private readonly shown = new Map<string, Version>();
  /** Writes with an idempotency key that were applied. */
  private written: WriteCall[] = [];
  /** The applied write that is currently being replayed. */
  private repeated: WriteCall | undefined;
  private readonly lists: Random;

  constructor(
    private readonly world: World,
    readonly index: number,
    private readonly random: Random,
  ) {
    this.lists = random.derive(`lists of client ${index}`);
  }

  /** Starts making `calls` calls, and resets the success and failure counts. */
  start(calls: number): void {
    this.callsLeft = calls;
    this.succeeded = 0;
    this.failed = 0;
    if (this.working) return;
    this.working = true;
    this.world.scheduler.schedule(this.random.between(0, 50), 'client starts', () => this.next());
  }

  /**
   * Stops replaying earlier writes. After data loss, a replay would apply the same value with a new version.
   */
  forgetWritten(): void {
    this.written = [];
    if (this.repeated !== undefined) this.world.retryWindow.unchecked.add(this.repeated.key);
  }

  get busy(): boolean {
    return this.working;
  }

  private next(): void {
    const { thinkMs, keys } = this.world.profile.clients;
    this.working = this.callsLeft > 0;
    if (!this.working) return;
    this.callsLeft -= 1;
    const key = `k${this.random.integer(1, keys)}`;
    const proceed = () => {
      const pause = -Math.log(1 - this.random.next()) * thinkMs;
      this.world.scheduler.schedule(pause, 'client thinks', () => this.next());
    };
    const { listChance, pinnedReaders } = this.world.profile.clients;
    if (this.index <= pinnedReaders)
      return this.read(this.chooseRead(key), proceed, this.world.entrances[this.index - 1]?.run ?? undefined);
    if (listChance > 0 && this.lists.chance(listChance)) return this.list(proceed);
    if (listChance > 0 && this.lists.chance(listChance)) return this.readHistory(key, proceed);
    this.repeated = this.chooseRetry();
    if (this.repeated !== undefined) this.write(this.repeated, 1, proceed);
    else if (this.random.chance(0.42)) this.read(this.chooseRead(key), proceed);
    else this.write(this.chooseWrite(key), 1, proceed);
  }

  private chooseRetry(): WriteCall | undefined {
    const { repeatChance } = this.world.profile.clients;
    if (repeatChance === 0 || !this.random.chance(repeatChance)) return undefined;
    this.written = this.written.filter((call) => this.world.retryWindow.isAllowed(call.idempotencyKey));
    return this.written[Math.floor(this.random.next() * this.written.length)];
  }

  private chooseRead(key: string): ReadOperation & { text: string } {
    const version = this.shown.get(key) ?? null;
    const relaxed = this.random.next();
    return {
      text: key,
      key: keyBytes(key),
      consistency: relaxed < 0.15 ? 'eventual' : 'linearizable',
      minVersion: relaxed > 0.9 ? version : null,
      headOnly: false,
    };
  }

  private chooseWrite(key: string): WriteCall {
    const id = this.world.nextId();
    const isDelete = this.random.chance(0.15);
    return {
      id,
      key,
      partition: partitionOf(keyBytes(key), this.world.profile.partitions),
      kind: isDelete ? 'delete' : 'put',
      value: isDelete ? '' : `v${id}`,
      precondition: this.choosePrecondition(key),
      idempotencyKey: this.random.chance(this.world.profile.clients.requestIdChance) ? `request-${id}` : '',
      invokedAt: 0,
      returnedAt: Infinity,
      result: { type: 'unknown' },
    };
  }

  private choosePrecondition(key: string): Precondition {
    const version = this.shown.get(key);
    const chance = this.random.next() * this.world.profile.clients.unconditionalPart;
    if (chance < 0.25 && version !== undefined) return { type: 'ifMatch', versions: [version] };
    if (chance < 0.33) return { type: 'ifNoneMatch', versions: null };
    if (chance < 0.36) return { type: 'ifMatch', versions: null };
    return none;
  }

  /** Reads the historical value of `key` at a version that this client has seen. */
  private readHistory(key: string, done: () => void): void {
    const version = this.shown.get(key);
    const { restoresAll, losesMost } = this.world.profile;
    if (version === undefined || restoresAll || losesMost) return done();
    const query = { key: keyBytes(key), version, throughSeq: 0, limit: 1, hasValues: true };
    this.sendRequest<HistoryResult>(
      this.chooseRun(),
      (target, reply) => target.gateway.history(query, reply),
      (response) => {
        const result = response.type === 'answered' ? response.outcome : null;
        this.world.coverage.count(`client: history read ${result?.type ?? response.type}`);
        if (result !== null) checkHistoryRead(this.world.history, key, version, result);
        done();
      },
    );
  }

  /** Lists a page of keys with values, and records it as a read of each key in its range. */
  private list(done: () => void): void {
    const query = chooseQuery(this.lists);
    const invokedAt = this.world.scheduler.now;
    this.sendRequest<RangeResult>(
      this.chooseRun(),
      (target, reply) => target.gateway.list(query, reply),
      (response) => {
        const result = response.type === 'answered' ? response.outcome : null;
        this.world.coverage.count(`client: listing ${result?.type ?? response.type}`);
        if (result?.type === 'found') {
          for (const { key, result: seen } of impliedReads(query, result, this.world.profile.clients.keys)) {
            if (seen.type === 'found') this.show(key, seen.version);
            const partition = partitionOf(keyBytes(key), this.world.profile.partitions);
            const returnedAt = this.world.scheduler.now;
            const { consistency } = query;
            const call = { id: this.world.nextId(), key, partition, invokedAt, returnedAt, consistency };
            this.record({ ...call, kind: 'read', minVersion: null, result: seen }, true);
          }
        }
        done();
      },
    );
  }

  /** Performs one read, which is linearizable unless `operation` specifies otherwise. */
  read(operation: ReadOperation & { text: string }, done: (call: ReadCall) => void, run?: WorkerRun): void {
    const { text, ...request } = operation;
    const call: ReadCall = {
      id: this.world.nextId(),
      key: text,
      partition: partitionOf(operation.key, this.world.profile.partitions),
      kind: 'read',
      consistency: operation.consistency,
      minVersion: operation.minVersion,
      invokedAt: this.world.scheduler.now,
      returnedAt: Infinity,
      result: { type: 'failed' },
    };
    this.sendRequest<ReadOutcome>(
      run ?? this.chooseRun(),
      (target, reply) => target.gateway.read(request, reply),
      (response) => {
        call.returnedAt = this.world.scheduler.now;
        const outcome = response.type === 'answered' ? response.outcome : null;
        if (outcome?.type === 'found') {
          const { version, value } = outcome.row;
          call.result = { type: 'found', version: { ...version }, value: valueText(value) };
          this.show(text, version);
        } else if (outcome?.type === 'missing') {
          call.result = { type: 'missing' };
        }
        this.record(call, call.result.type !== 'failed');
        done(call);
      },
    );
  }

  /** Performs one write. A write with an idempotency key is retried while its outcome is unknown. */
  write(desired: WriteCall, tries: number, done: (call: WriteCall) => void, run?: WorkerRun): void {
    const call = { ...desired, invokedAt: this.world.scheduler.now };
    const operation: WriteOperation = {
      type: call.kind,
      key: keyBytes(call.key),
      value:
        call.kind === 'put'
          ? paddedValue(call.value, this.world.profile.clients.valueBytes)
          : new Uint8Array(0),
      contentType: call.kind === 'put' ? 'text/plain' : '',
      precondition: call.precondition,
      idempotencyKey: call.idempotencyKey,
    };
    this.world.retryWindow.recordRequest(operation, call.key);
    this.sendRequest<WriteOutcome>(
      run ?? this.chooseRun(),
      (target, reply) => target.gateway.write(operation, reply),
      (response) => {
        this.settleWrite(call, response);
        const isUnknown = call.result.type === 'unknown' && call.idempotencyKey !== '';
        if (!isUnknown || tries >= attemptsMax || !this.world.retryWindow.isAllowed(call.idempotencyKey)) {
          this.keep(desired, call);
          return done(call);
        }
        const pause = this.random.between(10, 300);
        this.world.scheduler.schedule(pause, 'client retries', () =>
          this.write(desired, tries + 1, done, run),
        );
      },
    );
  }

  private keep(desired: WriteCall, { idempotencyKey, result }: WriteCall): void {
    if (idempotencyKey === '' || result.type !== 'applied' || this.written.includes(desired)) return;
    this.written = [desired, ...this.written].slice(0, writtenMax);
  }

  private settleWrite(call: WriteCall, response: Answer<WriteOutcome>): void {
    if (response.type === 'refused') call.result = { type: 'notApplied' };
    else if (response.type === 'silent') call.result = { type: 'unknown' };
    else call.result = writeResult(response.outcome);
    const { result } = call;
    if (result.type !== 'unknown') call.returnedAt = this.world.scheduler.now;
    if (result.type === 'applied') this.show(call.key, result.version);
    if (response.type === 'answered' && response.outcome.type === 'applied' && response.outcome.replayed) {
      this.world.coverage.count('client: replayed response');
    }
    this.world.coverage.count(`client: ${call.kind} ${result.type}`);
    this.record(call, result.type !== 'unknown' && result.type !== 'notApplied');
  }

  private record(call: HistoryCall, success: boolean): void {
    const { world } = this;
    if (success) this.succeeded += 1;
    else this.failed += 1;
    world.restoration.record(call);
    world.scheduler.mixText(call.result.type);
    if (!world.scheduler.tracing) return;
    const request = call.kind === 'read' ? `${call.consistency} read` : `${call.kind} ${call.value}`;
    world.note(
      `client${this.index}`,
      `${call.id} ${request} of ${call.key} p${call.partition}: ${JSON.stringify(call.result)}`,
    );
  }

  private show(key: string, version: Version): void {
    const before = this.shown.get(key);
    if (before === undefined || before.seq < version.seq) this.shown.set(key, { ...version });
  }

  private chooseRun(): WorkerRun | null {
    const node = this.random.pick(this.world.entrances);
    if (node.olderTwin !== null && this.random.chance(0.5)) return node.olderTwin;
    return node.run;
  }

  /** Sends a request to a process over the network. A lost request or response is reported as `silent`. */
  private sendRequest<T>(
    run: WorkerRun | null,
    call: (run: WorkerRun, reply: (outcome: T) => void) => void,
    done: (response: Answer<T>) => void,
  ): void {
    const { scheduler, network, profile } = this.world;
    const place = `client${this.index}`;
    let settled = false;
    const settle = (response: Answer<T>) => {
      if (settled) return;
      settled = true;
      done(response);
    };
    if (run === null) {
      scheduler.schedule(1, 'client refused', () => settle({ type: 'refused' }));
      return;
    }
    scheduler.schedule(profile.limits.requestDeadlineMs + 500, 'client times out', () =>
      settle({ type: 'silent' }),
    );
    scheduler.schedule(network.delay(place, run.place), 'client call', () => {
      if (!run.process.alive) return settle({ type: 'refused' });
      const response = (outcome: T) => {
        if (!run.process.alive) return;
        const delayMs = network.delay(run.place, place);
        scheduler.schedule(delayMs, 'client reply', () => settle({ type: 'answered', outcome }));
      };
      run.process.enter(() => call(run, response), !this.world.profile.leasesMeetStoppedClocks);
      this.watch(
        run,
        () => settled,
        () => settle({ type: 'silent' }),
      );
    });
  }

  /** Polls the process, so that a connection broken by its termination is detected quickly. */
  private watch(run: WorkerRun, isOver: () => boolean, gone: () => void): void {
    if (isOver()) return;
    if (!run.process.alive) return gone();
    this.world.scheduler.schedule(100, 'client watches', () => this.watch(run, isOver, gone));
  }
}

function writeResult(outcome: WriteOutcome): WriteCall['result'] {
  switch (outcome.type) {
    case 'applied':
      return { type: 'applied', version: { ...outcome.version }, created: outcome.created };
    case 'preconditionFailed':
      return { type: 'preconditionFailed', current: outcome.current && { ...outcome.current } };
    case 'absent':
    case 'unchanged':
      return { type: 'absent' };
    case 'notApplied':
      return { type: 'notApplied' };
    case 'unknown':
      return { type: 'unknown' };
  }
}
