/** Checks that the read set, the locks, the evaluation and the codecs of each operation agree. */
import { describe, expect, it } from '@jest/globals';
import { readValue, type IndexReads, type KeyRead } from '../../../core/operations/definition.js';
import { encodeResultForLog, evaluateOperations } from '../../../core/operations/evaluate-transaction.js';
import { definitionOf, readSetOf } from '../../../core/operations/registry.js';
import { encodeJobRecord } from '../../../core/protocol/model/job-records.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import { deadLetterKey, deadLetterQueueOf, jobKey } from '../../../core/protocol/model/queue.js';
import { defaultRetryPolicy } from '../../../core/protocol/model/retry-policy.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';
import {
  operationResultCodec,
  type OperationResult,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction-operations.js';
import { decodeTransactionResult } from '../../../core/protocol/model/transaction.js';
import { emptyValueBytes } from '../../../core/protocol/wire/log-entry-changes.js';
import { keyStringToBytes, toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import { op, operationTypes } from '../../support/operations.js';

const version = { epoch: 1, seq: 1 };
const queue = '{q}/';
const job = jobKey(queue, version, 1);
const deadLetter = toKeyString(deadLetterKey(keyStringToBytes(job), version));
const summary = { ready: 1, delayed: 0, claimed: 0, oldestReadyAt: 0 };
const index: IndexReads = {
  head: new Map([[queue, { job, preparedAhead: undefined }]]),
  tail: new Map([[queue, 1]]),
  summary: new Map([queue, deadLetterQueueOf(queue)].map((name) => [name, summary])),
};

/** Returns a job whose TTL and claim have both run out. */
function jobRow(attempts: number): Row {
  const record = encodeJobRecord({ attempts, policy: defaultRetryPolicy, since: 0 });
  return {
    version,
    contentType: 'text/plain',
    value: Buffer.from('7'),
    metadata: createMetadata(1, 1, record),
  };
}

/** Returns no more of a row than a read guarantees. */
function reduce(row: Row | undefined, need: KeyRead['need'] | undefined): Row | undefined {
  if (row === undefined || need === undefined) return undefined;
  if (need === 'value') return row;
  const head = { ...row, contentType: '', value: emptyValueBytes };
  return need === 'metadata' ? head : { ...head, version: { epoch: 0, seq: 0 }, metadata: undefined };
}

function evaluate(operation: TransactionOperation, get: (key: string) => Row | undefined) {
  const next = { logTime: 5, version: { epoch: 1, seq: 2 } };
  return evaluateOperations([operation], {
    ...next,
    index,
    get: (key) => get(key) ?? null,
    isLocked: () => false,
  });
}

describe.each(operationTypes)('the operation %s', (type) => {
  const definition = definitionOf({ type });
  const keys = definition.indexRead === undefined ? [job, deadLetter] : [queue];
  const operations = keys.map((key) => op(type, key));
  if (type === 'put') operations.push(op(type, job, { ttlMs: 'keep' }));
  const states = [[job], [deadLetter], [job, deadLetter]]
    .filter((stored) => definition.indexRead !== 'head' || stored.includes(job))
    .flatMap((stored) => [1, 5].map((attempts) => new Map(stored.map((key) => [key, jobRow(attempts)]))));
  const cases = operations.flatMap((operation) =>
    states.map((rows) => ({ operation, rows, evaluated: evaluate(operation, (key) => rows.get(key)) })),
  );
  const accepted = cases.flatMap(({ evaluated, ...rest }) =>
    'changes' in evaluated ? [{ ...rest, ...evaluated }] : [],
  );

  it('depends only on its read set', () => {
    for (const { operation, rows, evaluated } of cases) {
      const readSet = readSetOf({ conditions: [], operations: [operation], reads: [] });
      if (definition.indexRead === 'head') readSet.set(job, readValue(keyStringToBytes(job)));
      expect(evaluate(operation, (key) => reduce(rows.get(key), readSet.get(key)?.need))).toEqual(evaluated);
    }
  });

  it('locks the keys that it changes, unless it generates them', () => {
    expect(accepted).not.toHaveLength(0);
    for (const { operation, changes } of accepted) {
      const { shared = [], exclusive = [] } = definition.locks(operation, index.head);
      for (const { kind, key } of changes.filter((each) => [job, deadLetter].includes(toKeyString(each.key))))
        expect((kind === 'renew' ? shared : exclusive).map(toKeyString)).toContain(toKeyString(key));
    }
  });

  it('has a result of its own type that can be encoded', () => {
    for (const result of accepted.flatMap(({ results }) => results))
      expect(decode(operationResultCodec, encode(operationResultCodec, result)).type).toBe(type);
  });
});

it('a result that is too large to store keeps the small results of its operations', () => {
  const jobs = Array<OperationResult>(999).fill({ type: 'enqueue', job: new Uint8Array(900) });
  const sum = { type: 'increment', value: 3 } as const;
  const { stored } = encodeResultForLog({ outcome: 'done', results: [...jobs, sum], rows: [] });
  expect(decodeTransactionResult(stored).results).toEqual([...jobs.map(() => null), sum]);
});
