/** `/v1/batch`: up to a thousand operations in one request, each for itself, and an answer to each. */
import { Buffer } from 'node:buffer';
import { errorKinds, KvorumError } from '../../../core/errors.js';
import type { ErrorCode } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { LatencyHistory } from '../../../core/snapshot/latency-history.js';
import type { Operation, ReadOutcome, Version, WriteOutcome } from '../../../core/protocol/operation.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Clock } from '../../../platform/time/clock.js';
import { Batch } from '../../coordinator/batch.js';
import type { BatchAnswers } from '../../coordinator/batch.js';
import type { Store } from '../../ports.js';
import type { ApiMetrics } from '../api-metrics.js';
import type { Endpoint } from '../endpoint.js';
import { formatVersion } from '../../service/versions.js';
import type { RequestHead } from '../http/request-head.js';
import { parseQuery } from '../key-path.js';
import type { SplitTarget } from '../key-path.js';
import { errorCodeOf } from '../kv-reply.js';
import { valueFields } from '../../service/row-form.js';
import type { ValueFields } from '../../service/row-form.js';
import { checkBatchKey, parseBatch } from './batch-body.js';
import { renewedVersion } from './renewal.js';

/** Of the request, and of the values in the reply. */
export const batchBytesMax = 8 * 1024 * 1024;

export interface BatchCall {
  type: 'batch';
  idempotencyKey: string;
  /** None until the body is read. */
  operations: readonly Operation[];
}

/** Of one operation, in the terms of a request of its own. */
export type BatchResult = { status: number; version?: string; type?: string; replayed?: true } & (
  Partial<ValueFields> | { code: ErrorCode; detail: string }
);

export interface BatchServices {
  store: Store;
  limits: Limits;
  clock: Clock;
  metrics: ApiMetrics;
  latency: LatencyHistory;
}

export class BatchEndpoint implements Endpoint<BatchCall> {
  readonly bodyBytesMax = batchBytesMax;

  constructor(private readonly services: BatchServices) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError(
      'body-too-large',
      `Nothing was applied: a batch is at most ${batchBytesMax} bytes long.`,
    );
  }

  accept(head: RequestHead, { query }: SplitTarget): BatchCall {
    parseQuery(query, []);
    return { type: 'batch', idempotencyKey: checkBatchKey(head.idempotencyKey), operations: [] };
  }

  complete(call: BatchCall, body: Uint8Array): BatchCall {
    const operations = parseBatch(body, call.idempotencyKey, this.services.limits);
    return { ...call, operations };
  }

  perform(method: string, { operations }: BatchCall, _body: Uint8Array, respond: (reply: Reply) => void) {
    const { store, clock, metrics } = this.services;
    const startedAt = clock.now();
    const answer = (reply: Reply) => {
      metrics.answered(method, reply.status, clock.now() - startedAt);
      respond(reply);
    };
    new Batch(store, operations, new BatchResults(this.services, startedAt, answer)).start();
  }
}

class BatchResults implements BatchAnswers {
  private readonly results: BatchResult[] = [];
  /** Of the values that were read. */
  private bytes = 0;

  constructor(
    private readonly services: BatchServices,
    private readonly startedAt: number,
    private readonly answer: (reply: Reply) => void,
  ) {}

  /** Values are written out at once: their memory belongs to the store. */
  read(index: number, outcome: ReadOutcome): void {
    this.services.metrics.outcome('read', outcome);
    this.results[index] = this.readResult(outcome);
  }

  write(index: number, outcome: WriteOutcome): void {
    const { metrics, latency, clock } = this.services;
    metrics.outcome('write', outcome);
    if (outcome.type === 'applied') latency.acknowledged(clock.wall(), clock.now() - this.startedAt);
    this.results[index] = writeResult(outcome);
  }

  done(): void {
    const status = statusOfAll(this.results);
    const headers = ['Content-Type', 'application/json'];
    if (status === 429 || status === 503 || status === 507) headers.push('Retry-After', '1');
    this.answer({ status, headers, body: Buffer.from(`${JSON.stringify({ results: this.results })}\n`) });
  }

  private readResult(outcome: ReadOutcome): BatchResult {
    if (outcome.type === 'missing') return { status: 404 };
    if (outcome.type === 'notApplied') return failed(errorCodeOf(outcome.reason), outcome.detail);
    const { version, contentType, value } = outcome.row;
    this.bytes += value.length;
    if (this.bytes > batchBytesMax)
      return failed('body-too-large', 'the values before it fill the reply: ask for it in another batch');
    const type = contentType === '' ? {} : { type: contentType };
    return { status: 200, ...valueFields(value), ...type, version: formatVersion(version) };
  }
}

function writeResult(outcome: WriteOutcome): BatchResult {
  switch (outcome.type) {
    case 'applied': {
      const replayed = outcome.replayed ? { replayed: true as const } : {};
      const version = formatVersion(renewedVersion(outcome) ?? outcome.version);
      return { status: outcome.created ? 201 : 200, version, ...replayed };
    }
    case 'preconditionFailed':
      return { status: 412, ...versionField(outcome.current) };
    case 'unchanged':
      return { status: 412, ...versionField(renewedVersion(outcome)) };
    case 'absent':
      return { status: 404 };
    case 'notApplied':
      return failed(errorCodeOf(outcome.reason), outcome.detail);
    case 'unknown':
      return failed('outcome-unknown', outcome.reason);
  }
}

function versionField(version: Version | null): { version?: string } {
  return version === null ? {} : { version: formatVersion(version) };
}

function failed(code: ErrorCode, detail: string): BatchResult {
  return { status: errorKinds[code].status, code, detail };
}

/**
 * A client that looks at the status alone repeats what came to nothing: 504 first, since that one may have
 * been applied.
 */
function statusOfAll(results: readonly BatchResult[]): number {
  let found = 200;
  for (const { status } of results) {
    if (status === 504) return 504;
    if ((status === 429 || status >= 500) && found === 200) found = status;
  }
  return found;
}
