/**
 * Generates the steps of a sequence. Every option is chosen independently, so invalid combinations occur too.
 *
 * Steps are plain data, which keeps counterexamples readable. `@` stands for the key prefix of the sequence,
 * and `<...>` for something that is known only when the step runs; see `resolvePlaceholders`.
 */
import * as fc from 'fast-check';
import { routes, type OperationName, type Request } from './messages.js';
import { malformedValue, operations } from './reference-model.js';
import { shortSeconds } from './reference-store.js';

export interface Step {
  /** A request, or the index of an earlier write to send again. */
  request: Request | number;
  worker: number;
  /** The number of identical requests that are sent concurrently. */
  copies: number;
  /** Selects between equivalent forms: the key in the path or the query, `Last-Event-ID` or `since`. */
  isAlternativeForm: boolean;
}

type Fields = Record<string, fc.Arbitrary<unknown>>;

const oneOf = <T>(...values: T[]) => fc.constantFrom(...values);
const weighted = <T>(...choices: [number, fc.Arbitrary<T>][]) =>
  fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
/** Generates one of `values` in `percent` of the cases, and otherwise undefined. */
const maybe = (percent: number, ...values: unknown[]) =>
  weighted<unknown>([100 - percent, fc.constant(undefined)], [percent, oneOf(...values)]);
const record = (fields: Fields) => fc.record(fields, { noNullPrototype: true });
const merged = (...parts: fc.Arbitrary<object>[]) =>
  fc.tuple(...parts).map((objects) => Object.assign({}, ...objects) as Record<string, unknown>);

const queue = '@{t}q/';
const untaggedKeys = ['@a', '@a/b', '@é +%/x'];
const taggedKeys = ['@{t}o', '@{t}p', '@{t}/d'];
const namedJob = `${queue}1000000000000000.named`;
const jobKeys = ['<first job>', '<claimed job>', '<dead job>', namedJob, `${queue}named`];
const taggedKey = weighted([3, oneOf(...taggedKeys)], [1, oneOf(...jobKeys)]);
const anyKey = weighted([1, oneOf(...untaggedKeys)], [3, taggedKey]);
const queueName = weighted([19, oneOf(queue)], [1, oneOf('@untagged/')]);

const longSeconds = [1_000, 2_000.5, 5_000];
const seconds = [...longSeconds, shortSeconds];
const flag = (percent: number) => maybe(percent, true, true, true, false);
const pageSize = maybe(60, 1, 2, 3, 1_000);
const consistency = maybe(20, 'eventual', 'linearizable');
/** A request that waits has the same outcome as one that does not, because nothing else writes its keys. */
const wait = maybe(3, 1);

const content = merged(
  oneOf<object>(...['', 'text', '7', '-3', '41\n', 'é"\n'].map((value) => ({ value })), {
    valueBase64: '/wAB',
  }),
  record({ contentType: maybe(30, 'text/plain', 'application/json; charset=utf-8') }),
);
const versions = ['<current>', '<current>', '<previous>', '*'];
const headerConditions = {
  ifMatch: maybe(25, ...versions, '<previous>,<current>'),
  ifNoneMatch: maybe(20, ...versions, '*', '<previous>,<current>'),
};
const rowConditions = {
  ifMatch: maybe(12, ...versions),
  ifNoneMatch: maybe(8, ...versions),
  ifAbsent: flag(8),
};
const requiredCondition = {
  ifMatch: maybe(95, '<current>', '<current>', ...versions),
  ifNoneMatch: maybe(2, '*'),
};
const bounds = { min: maybe(25, 0, 5), max: maybe(25, 5, 10) };
const amount = oneOf(1, 5, -2, 0);
const range = weighted<object>(
  [6, record({ prefix: oneOf('@', '@', '@a', '@{t}', queue, '@{t}o'), end: maybe(4, '@b') })],
  [3, record({ start: oneOf('@', '@a/b', '@{t}p'), end: oneOf('@b', '@{t}q', '@ÿ') })],
);

function row(op: string, key: fc.Arbitrary<string>, fields: Fields, ...more: fc.Arbitrary<object>[]) {
  const strayField = weighted<object>([49, oneOf({})], [1, oneOf({ ttls: 1 }, { ttl: 1_000 }, { max: 1 })]);
  return merged(record({ op: fc.constant(op), key, ...fields }), ...more, strayField);
}

const putRow = (key: fc.Arbitrary<string>, ttls: number[]) =>
  row('put', key, { ...rowConditions, ttl: maybe(30, ...ttls, 'keep') }, content);

/** A batch uses few keys, so that several of its operations affect the same one. */
const batchRows = taggedKey.chain((tagged) => {
  const key = oneOf(tagged, tagged, ...untaggedKeys);
  const operation = weighted(
    [4, putRow(key, longSeconds)],
    [2, row('get', key, {})],
    [1, row('delete', key, rowConditions)],
    [1, row('renew', key, { ttl: oneOf(...longSeconds), ifMatch: requiredCondition.ifMatch })],
  );
  return fc.array(operation, { maxLength: 5 });
});

function transactionOn(key: fc.Arbitrary<string>) {
  const condition = merged(
    record({ key: key, exists: maybe(3, true) }),
    oneOf<object>({ version: '<current>' }, { version: '<previous>' }, { absent: true }, { exists: true }),
  );
  const write = weighted(
    [4, putRow(key, seconds)],
    [2, row('delete', key, rowConditions)],
    [2, row('increment', key, { by: amount, ...bounds, ...rowConditions, ttl: maybe(25, ...seconds) })],
    [2, row('enqueue', queueName, { delay: maybe(25, ...seconds) }, content)],
  );
  return record({
    if: weighted<unknown>([2, fc.constant([])], [1, fc.array(condition, { maxLength: 2 })]),
    do: fc.array(write, { maxLength: 3 }),
    read: fc.array(key, { maxLength: 2 }),
  });
}

const transaction = weighted(
  [1, transactionOn(taggedKey)],
  [1, transactionOn(weighted([1, oneOf(...untaggedKeys)], [1, taggedKey]))],
);

const importRow = weighted<object>(
  [
    5,
    merged(
      record({
        key: oneOf(...untaggedKeys, ...taggedKeys, namedJob, `${queue}named`),
        ...rowConditions,
        ttl: maybe(30, ...longSeconds, 'keep'),
        expiresAt: maybe(25, '<past>', '<future>'),
        notBefore: maybe(10, '<past>', '<future>'),
        flags: maybe(2, 0),
      }),
      content,
    ),
  ],
  [
    1,
    record({
      key: oneOf(...untaggedKeys),
      deleted: oneOf(true),
      ifMatch: rowConditions.ifMatch,
      ttl: maybe(10, 1_000),
    }),
  ],
);
const importRows = weighted<unknown>(
  [2, fc.uniqueArray(importRow, { maxLength: 4, selector: (fields) => (fields as { key: string }).key })],
  [1, oneOf('<last export>')],
);

/** Adds an option that the operation does not support, or a malformed value for one that it does. */
function invalidOption(operation: OperationName): fc.Arbitrary<object> {
  const { parameters, isConditional } = operations[operation];
  const all = new Set(['unknown', ...Object.values(operations).flatMap((other) => other.parameters)]);
  const unsupported = [...all].filter((name) => !parameters.includes(name));
  const queries = [
    ...unsupported.map((name) => ({ [name]: name === 'enqueue' ? '' : '1' })),
    ...parameters.map((name) => ({ [name]: malformedValue })),
  ];
  // Reads of many keys have no ETag, so conditional headers are no options of theirs.
  const conditions =
    isConditional || routes[operation].startsWith('GET') ? [{}] : [{ ifMatch: '*' }, { ifNoneMatch: '*' }];
  return weighted<object>([3, record({ query: oneOf(...queries) })], [1, oneOf(...conditions)]);
}

function request(
  operation: OperationName,
  query: Fields,
  fields: Fields = {},
  scope: fc.Arbitrary<object> = oneOf({}),
) {
  const invalid = weighted<{ query?: object }>([11, oneOf({})], [1, invalidOption(operation)]);
  return fc.tuple(merged(scope, record(query)), record(fields), invalid).map(([options, others, extra]) => {
    const parameters = Object.entries({ ...options, ...extra.query }).filter(
      ([, value]) => value !== undefined,
    );
    const texts = Object.fromEntries(parameters.map(([name, value]) => [name, String(value)]));
    // The round trip through JSON removes undefined fields.
    return JSON.parse(JSON.stringify({ operation, ...others, ...extra, query: texts })) as Request;
  });
}

/** Equivalent writes on different routes can share a fingerprint, so each route has its own idempotency keys. */
const idempotent = (route: string) => ({
  idempotencyKey: maybe(40, `${route}-1`, `${route}-2`, `${route}-3`),
});
const readQuery = {
  key: anyKey,
  consistency,
  minVersion: maybe(10, '<latest>'),
  includeTtl: flag(25),
  version: maybe(12, '<current>', '<previous>'),
  wait,
};
const rareConditions = { ifMatch: maybe(4, '<current>'), ifNoneMatch: maybe(4, '*') };
const heldKey = weighted([2, oneOf('<claimed job>')], [1, anyKey]);
const retryPolicy = {
  maxAttempts: maybe(80, 0, 1, 1, 2),
  retryAfter: oneOf(shortSeconds, 1_000),
  maxRetryAfter: oneOf(1_000, 5_000),
};

/** Creates keys more often than independent options would. */
const validPut = request('put', { key: taggedKey, ttl: maybe(50, ...seconds) }, { content });

/** Sets up a dead letter: the only permitted attempt of the job expires. */
const lastClaim = request('claim', { prefix: oneOf(queue), ttl: oneOf(shortSeconds), maxAttempts: oneOf(1) });

const anyRequest = weighted(
  [3, lastClaim],
  [8, validPut],
  [6, request('get', readQuery, headerConditions)],
  [1, request('head', readQuery, headerConditions)],
  [
    16,
    request(
      'put',
      { key: anyKey, ttl: maybe(40, ...seconds, ...longSeconds, 'keep', 'keep', 0), wait },
      { content, ...headerConditions, ...idempotent('key') },
    ),
  ],
  [4, request('delete', { key: anyKey }, { ...headerConditions, ...idempotent('key') })],
  [
    5,
    request(
      'increment',
      { key: anyKey, increment: amount, ...bounds, ttl: maybe(30, ...seconds, 'keep') },
      { ...headerConditions, ...idempotent('key') },
    ),
  ],
  [
    5,
    request(
      'renew',
      { key: weighted([1, heldKey], [2, anyKey]), renew: oneOf(...seconds) },
      { ...requiredCondition, ...idempotent('key') },
    ),
  ],
  [
    7,
    request(
      'enqueue',
      { key: queueName, enqueue: oneOf(''), delay: maybe(25, ...seconds, 0) },
      { content, ...rareConditions, ...idempotent('queue') },
    ),
  ],
  [
    8,
    request(
      'claim',
      { prefix: queueName, ttl: oneOf(...seconds), wait, ...retryPolicy },
      idempotent('queue'),
    ),
  ],
  [
    6,
    request(
      'release',
      { key: heldKey, release: oneOf<unknown>('', 'backoff', 'cancel', shortSeconds, 1_000) },
      { ...requiredCondition, ...idempotent('key') },
    ),
  ],
  [4, request('queueStats', { prefix: queueName })],
  [3, request('redrive', { key: weighted([5, oneOf('<dead job>')], [1, anyKey]) }, idempotent('key'))],
  [6, request('batch', {}, { rows: batchRows, ...idempotent('batch') })],
  [16, request('transaction', {}, { transaction, ...idempotent('transaction') })],
  [
    5,
    request(
      'list',
      {
        limit: pageSize,
        reverse: flag(30),
        delimiter: maybe(25, '/', '}'),
        values: flag(40),
        count: flag(15),
        includeTtl: flag(25),
        consistency,
      },
      {},
      range,
    ),
  ],
  [2, request('deleteRange', { dryRun: flag(25), all: flag(8) }, {}, range)],
  [2, request('history', { key: anyKey, limit: pageSize, values: flag(50), includeTtl: flag(40) })],
  [3, request('export', { omitExpiring: flag(25), limit: pageSize }, {}, range)],
  [
    4,
    request(
      'import',
      {
        partial: flag(30),
        onConflict: maybe(45, 'skip', 'overwrite'),
        dryRun: flag(15),
      },
      {
        rows: importRows,
        ...idempotent('import'),
        trailer: maybe(85, ...Array<string>(9).fill('<correct>'), '<wrong>'),
      },
    ),
  ],
  [
    4,
    request('watch', {
      key: maybe(40, ...taggedKeys, '@a'),
      prefix: maybe(75, '@', '@{t}', queue),
      values: flag(60),
      initial: flag(30),
      since: maybe(70, '<start>'),
      wait: maybe(50, 0),
    }),
  ],
);

const step: fc.Arbitrary<Step> = fc.record(
  {
    request: weighted<Request | number>([8, anyRequest], [1, fc.nat(5)]),
    worker: fc.nat(2),
    copies: weighted([5, oneOf(1)], [1, oneOf(2, 4)]),
    isAlternativeForm: fc.boolean(),
  },
  { noNullPrototype: true },
);

export const sequences = fc.array(step, { maxLength: 80, size: 'max' });
