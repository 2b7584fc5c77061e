/** Reads and writes of one key: from a checked request to the store, and back as a reply. */
import { KvorumError } from '../../core/errors.js';
import type { Limits } from '../../core/limits.js';
import type { LatencyHistory } from '../../core/snapshot/latency-history.js';
import type { Clock } from '../../platform/time/clock.js';
import type { Store } from '../ports.js';
import type { ApiMetrics } from './api-metrics.js';
import { parseCall } from './kv-call.js';
import type { KvCall, LeaseCall, ReadCall } from './kv-call.js';
import { readPast } from './history/past-value.js';
import { KeyTransactions } from './transactions/key-transactions.js';
import { PatientAsking } from './watch/patient-request.js';
import type { Client, Endpoint } from './endpoint.js';
import type { SplitTarget } from './key-path.js';
import { readReply, writeReply } from './kv-reply.js';
import type { Reply } from '../../platform/http/reply.js';
import type { RequestHead } from './http/request-head.js';

export class KvEndpoint implements Endpoint<KvCall> {
  readonly bodyBytesMax: number;
  private readonly transactions: KeyTransactions;

  constructor(
    readonly store: Store,
    private readonly limits: Limits,
    readonly clock: Clock,
    private readonly metrics: ApiMetrics,
    private readonly latency: LatencyHistory,
  ) {
    this.bodyBytesMax = limits.valueBytesMax;
    this.transactions = new KeyTransactions({ store, limits, metrics });
  }

  bodyTooLarge(): KvorumError {
    return new KvorumError(
      'value-too-large',
      `A value is at most ${this.bodyBytesMax} bytes (--value-bytes-max).`,
    );
  }

  accept(head: RequestHead, target: SplitTarget): KvCall {
    return parseCall(head, target, this.limits);
  }

  perform(
    method: string,
    call: KvCall,
    value: Uint8Array,
    respond: (reply: Reply) => void,
    client: Client,
  ): void {
    const startedAt = this.clock.now();
    if ('waitMs' in call && call.waitMs > 0) return this.wait(method, call, value, respond, client);
    if (call.type === 'read') {
      this.store.read(call.operation, (outcome) => {
        const reply = readReply(call, outcome);
        this.metrics.outcome('read', outcome);
        this.metrics.answered(method, reply.status, this.clock.now() - startedAt);
        respond(reply);
      });
      return;
    }
    if (call.type !== 'write') {
      const answer = (reply: Reply) => {
        this.metrics.answered(method, reply.status, this.clock.now() - startedAt);
        respond(reply);
      };
      if (call.type === 'pastRead') readPast(this.store, call, answer);
      else if (call.type === 'timedRead') this.transactions.timedRead(call, answer);
      else if (call.type === 'increment') this.transactions.increment(call, answer);
      else if (call.type === 'append') this.transactions.append(call, value, answer);
      else if (call.type === 'release') this.transactions.release(call, answer);
      else this.transactions.lease(call, value, answer);
      return;
    }
    call.operation.value = value;
    this.store.write(call.operation, (outcome) => {
      const reply = writeReply(call, outcome);
      this.metrics.outcome('write', outcome);
      const tookMs = this.clock.now() - startedAt;
      this.metrics.answered(method, reply.status, tookMs);
      if (outcome.type === 'applied') this.latency.acknowledged(this.clock.wall(), tookMs);
      respond(reply);
    });
  }

  /** For a change of the key, or until it is free. */
  private wait(
    method: string,
    call: ReadCall | LeaseCall,
    value: Uint8Array,
    respond: (reply: Reply) => void,
    client: Client,
  ): void {
    const { waitMs } = call;
    const answer = (reply: Reply, waitedMs: number) => {
      this.metrics.counted(method, reply.status);
      reply.headers = [...reply.headers, 'Kvorum-Waited', (Math.floor(waitedMs) / 1_000).toFixed(3)];
      respond(reply);
    };
    const request = call.type === 'read' ? this.patientRead(call) : this.patientLease(call, value);
    new PatientAsking({ ...request, waitMs, respond: answer }, this, client).start();
  }

  private patientRead(call: ReadCall) {
    const { operation, ifNoneMatch } = call;
    return {
      key: operation.key,
      ask: (done: (reply: Reply) => void) =>
        this.store.read({ ...operation }, (outcome) => {
          this.metrics.outcome('read', outcome);
          done(readReply(call, outcome));
        }),
      // Without a version to compare with, the client waits until there is a value.
      isWaitedOver: ({ status }: Reply) => status === 304 || (status === 404 && ifNoneMatch === null),
    };
  }

  private patientLease(call: LeaseCall, value: Uint8Array) {
    return {
      key: call.key,
      ask: (done: (reply: Reply) => void) => this.transactions.lease(call, value, done),
      isWaitedOver: ({ status }: Reply) => status === 412,
    };
  }
}
