/**
 * The schemas of request bodies. Unlike response schemas, they reject unknown properties.
 *
 * Each operation is one flat object, which client generators handle well. The rules that depend on `op` are
 * conditional subschemas in `allOf`. Byte limits and rules that compare two keys cannot be expressed.
 */
import { delaySecondsMax, queueBytesMax } from '../../../core/protocol/queue.js';
import { transactionItemsMax } from '../../../core/protocol/transaction.js';
import { batchItemsMax } from '../../service/operations/batch.js';
import { conditionFields } from '../../service/write-fields.js';
import { ttlSecondsMax } from '../../service/write.js';
import { batchFields } from '../batch/batch-body.js';
import { transactionFields } from '../transactions/transaction-body.js';
import { keySchema, oneOf, safeInteger, tagPattern, text, versionPattern } from './schema-parts.js';

const versionOrAny = { ...text, pattern: `^([*]|${versionPattern})$` };
const onlyTrue = { type: 'boolean', enum: [true] };

const properties: Record<string, object> = {
  key: keySchema,
  value: { ...text, description: 'The value, if it is text.' },
  valueBase64: {
    ...text,
    description: 'The value, if it is binary.',
    pattern: '^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$',
  },
  contentType: {
    ...text,
    description: 'The content type of the value.',
    maxLength: 255,
    pattern: "^([!#$%&'*+.^_`|~A-Za-z0-9-]+/[!#$%&'*+.^_`|~A-Za-z0-9-]+ *(;[ -~]*)?)?$",
  },
  ifMatch: { ...versionOrAny, description: 'Requires the key to have this version, or with `*` to exist.' },
  ifNoneMatch: {
    ...versionOrAny,
    description: 'Requires the key not to have this version, or with `*` to be absent.',
  },
  ifAbsent: { type: 'boolean', description: 'Requires the key to be absent.' },
  // It has no `type`, because it is a number or a string. Each keyword applies to one of the two.
  ttl: {
    description:
      'The TTL in seconds. A put also accepts "keep", which preserves the expiry of an existing key. ' +
      'An increment sets the TTL only if it creates the key.',
    exclusiveMinimum: 0,
    maximum: ttlSecondsMax,
    pattern: '^keep$',
  },
  owner: {
    ...keySchema,
    description: 'The owner: another key of the same {tag}, with which this key expires.',
  },
  by: safeInteger,
  min: safeInteger,
  max: safeInteger,
  delay: {
    type: 'number',
    description: 'Seconds before an appended job can be claimed.',
    minimum: 0,
    maximum: delaySecondsMax,
  },
};

/** Forbids each pair of the fields. */
function atMostOne(names: readonly string[]): object[] {
  return names.flatMap((name, index) =>
    names.slice(index + 1).map((other) => ({ not: { required: [name, other] } })),
  );
}

function atLeastOne(names: readonly string[]): object {
  return { not: { allOf: names.map((name) => ({ not: { required: [name] } })) } };
}

function when(name: string, value: unknown, then: object): object {
  return { if: { required: [name], properties: { [name]: { enum: [value] } } }, then };
}

const hasValue = atLeastOne(['value', 'valueBase64']);
const numericTtl = { properties: { ttl: { type: 'number' } } };
const tagged = { pattern: tagPattern };

/** The rules of an operation, in addition to its list of fields. */
const rulesByOp: Record<string, object[] | undefined> = {
  put: [
    hasValue,
    { if: { required: ['owner'] }, then: { properties: { key: tagged, owner: tagged } } },
    { if: { properties: { ttl: { enum: ['keep'] } } }, else: numericTtl },
    when('ttl', 'keep', {
      properties: { ifAbsent: { enum: [false] }, ifNoneMatch: { not: { enum: ['*'] } } },
    }),
  ],
  renew: [numericTtl, { required: ['ttl', 'ifMatch'] }],
  increment: [numericTtl, { required: ['by'] }],
  enqueue: [hasValue, { properties: { key: { ...tagged, maxLength: queueBytesMax } } }],
};

function operationSchema(fieldsByOp: Readonly<Record<string, readonly string[]>>): object {
  const names = [...new Set(Object.values(fieldsByOp).flat())];
  return {
    type: 'object',
    properties: {
      op: oneOf(...Object.keys(fieldsByOp)),
      ...Object.fromEntries(names.map((name) => [name, properties[name]])),
    },
    required: ['op', 'key'],
    additionalProperties: false,
    allOf: [
      ...[['value', 'valueBase64'], ['ttl', 'owner'], conditionFields].flatMap(atMostOne),
      ...Object.entries(fieldsByOp).map(([op, fields]) =>
        when('op', op, { allOf: [{ propertyNames: { enum: ['op', ...fields] } }, ...(rulesByOp[op] ?? [])] }),
      ),
    ],
  };
}

const conditionKinds = ['version', 'absent', 'exists'];
const condition = {
  type: 'object',
  description: 'Has exactly one of `version`, `absent` and `exists`.',
  properties: {
    key: keySchema,
    version: { ...text, pattern: `^${versionPattern}$` },
    absent: onlyTrue,
    exists: onlyTrue,
  },
  required: ['key'],
  additionalProperties: false,
  allOf: [atLeastOne(conditionKinds), ...atMostOne(conditionKinds)],
};

const listOf = (items: object) => ({ type: 'array', maxItems: transactionItemsMax, items });
const isEmpty = { maxItems: 0 };

export const requestSchemas = {
  Batch: {
    type: 'array',
    maxItems: batchItemsMax,
    description: 'The operations are independent. Those on one key are performed in order.',
    items: operationSchema(batchFields),
  },
  Transaction: {
    type: 'object',
    description:
      'Names at least one key. Different keys must have the same {tag}, and `do` writes each at most once.',
    properties: {
      if: listOf(condition),
      do: listOf(operationSchema(transactionFields)),
      read: listOf(keySchema),
    },
    additionalProperties: false,
    allOf: [{ not: { properties: { if: isEmpty, do: isEmpty, read: isEmpty } } }],
  },
};
