/** The reference model of `/v1/kv`, `/v1/batch` and `/v1/txn`. */
import { applyOnce } from './idempotency.js';
import {
  countDefined,
  keysOf,
  placementOf,
  placementsOf,
  remainderOf,
  type Operation,
  type Outcome,
  type Request,
  type Row,
  type Violations,
} from './messages.js';
import { Version, type Entry, type ReferenceStore } from './reference-store.js';
import {
  applySingleWrite,
  applyWrite,
  conditionFields,
  contentFields,
  deleteFields,
  matches,
  meetsCondition,
  putFields,
  requiresAbsence,
  rowOf,
  validateWrite,
} from './writes.js';

function read({ operation, query, ifMatch, ifNoneMatch }: Request, store: ReferenceStore): Outcome {
  const { key = '', version: past, includeTtl } = query;
  const entry = past === undefined ? store.get(key) : pastEntry(store, key, past);
  if (past !== undefined && entry === undefined) return { status: 404 };
  if (ifMatch !== undefined && !matches(ifMatch, entry)) return { status: 412, version: entry?.version };
  if (entry === undefined) return { status: 404 };
  const headers = {
    version: entry.version,
    expiresIn: remainderOf(includeTtl === 'true' ? entry.ttl : undefined),
  };
  if (ifNoneMatch !== undefined && matches(ifNoneMatch, entry)) return { status: 304, ...headers };
  const { contentType = 'application/octet-stream', ...value } = entry.content;
  return { status: 200, ...headers, contentType, ...(operation === 'head' ? {} : value) };
}

function pastEntry(store: ReferenceStore, key: string, text: string): Entry | undefined {
  const change = store.changesOf(key).find(({ version }) => version.text === text);
  return change?.content && { content: change.content, version: change.version };
}

const get: Operation = {
  parameters: ['key', 'consistency', 'minVersion', 'wait', 'includeTtl', 'version'],
  isConditional: true,
  validate: ({ query: { consistency, minVersion, wait, includeTtl, version } }) => [
    version !== undefined && countDefined(consistency, minVersion, wait, includeTtl) > 0 && 400,
    includeTtl === 'true' && (consistency === 'eventual' || countDefined(minVersion, wait) > 0) && 400,
    wait !== undefined && consistency === 'eventual' && 400,
  ],
  apply: read,
};

/** Converts a single-key write to the form that it has in a batch or a transaction. */
function toRow({ operation, query, content, ifMatch, ifNoneMatch }: Request): Row {
  const number = (text?: string) => (text === undefined ? undefined : Number(text));
  const { key, ttl = query.renew, increment, min, max, delay } = query;
  const numbers = { by: number(increment), min: number(min), max: number(max), delay: number(delay) };
  const expiry = { ttl: ttl === 'keep' ? ttl : number(ttl) };
  return { op: operation, key, ...content, ifMatch, ifNoneMatch, ...numbers, ...expiry } as Row;
}

function singleWrite(parameters: string[], validate: (row: Row, request: Request) => Violations): Operation {
  return {
    parameters: ['key', ...parameters],
    isConditional: true,
    validate: (request) => [...validateWrite(toRow(request)), ...validate(toRow(request), request)],
    apply(request, store) {
      const outcome = applySingleWrite(store, toRow(request), request.idempotencyKey);
      if (outcome.status >= 300) return outcome;
      if (request.operation === 'delete') return { ...outcome, status: 204 };
      return { key: request.query.key, ...outcome };
    },
  };
}

const rejectCondition = (row: Row) => [countDefined(row.ifMatch, row.ifNoneMatch) > 0 && 400];

/** Checks that a row has only the fields that `fieldsByOp` lists for its operation. */
function validateRow(row: Row, fieldsByOp: Partial<Record<string, string[]>>): Violations {
  const fields = fieldsByOp[row.op ?? ''];
  const isKnown = fields && Object.keys(row).every((name) => ['op', 'key', ...fields].includes(name));
  // An invalid row can be reported as a malformed body, whatever is wrong with it.
  const violations = validateWrite(row);
  return [(isKnown !== true || violations.some(Boolean)) && 400, ...violations];
}

const batchFields = { get: [], put: putFields, delete: deleteFields, renew: ['ttl', 'ifMatch'] };

const batch: Operation = {
  parameters: [],
  validate: ({ rows = [] }) =>
    rows.flatMap((row) => [
      ...validateRow(row, batchFields),
      row.op === 'renew' && row.ifMatch === undefined && 400,
    ]),
  apply({ rows = [], idempotencyKey }, store) {
    const results = rows.map((row, index) => {
      const rowKey = idempotencyKey && `${idempotencyKey}#${index}`;
      // A result is not a problem document, so it has no `applied` field.
      if (row.op !== 'get') {
        const isWrittenAgain = rows.slice(index + 1).some(({ op, key }) => op !== 'get' && key === row.key);
        return { ...applySingleWrite(store, row, rowKey, isWrittenAgain), applied: undefined };
      }
      const entry = store.get(row.key);
      return entry === undefined
        ? { status: 404 }
        : { status: 200, ...entry.content, version: entry.version };
    });
    return { status: 200, results };
  },
};

const transactionFields = {
  put: putFields,
  delete: deleteFields,
  increment: ['by', 'min', 'max', 'ttl', ...conditionFields],
  enqueue: [...contentFields, 'delay'],
};

function validateTransaction({ transaction = {} }: Request): Violations {
  const { if: conditions = [], do: writes = [] } = transaction;
  const written = writes.filter(({ op }) => op !== 'enqueue').map(({ key }) => key);
  return [
    placementsOf(transaction).size === 0 && 400,
    new Set(written).size < written.length && 400,
    ...conditions.map(({ version, absent, exists }) => countDefined(version, absent, exists) !== 1 && 400),
    ...writes.flatMap((row) => validateRow(row, transactionFields)),
  ];
}

function applyTransaction({ transaction = {} }: Request, store: ReferenceStore): Outcome {
  const { do: writes = [], read: reads = [] } = transaction;
  const conditions = [
    ...(transaction.if ?? []).map(({ key, version, absent }) =>
      absent === true ? { key, ifAbsent: true } : { key, ifMatch: version ?? '*' },
    ),
    ...writes.filter((row) => requiresAbsence(row) || countDefined(row.ifMatch, row.ifNoneMatch) > 0),
  ];
  if (!conditions.every((row) => meetsCondition(row, store.get(row.key))))
    return { status: 412, rows: conditions.map(({ key }) => rowOf(store, key)) };
  const [rows, rollback] = [reads.map((key) => rowOf(store, key)), store.savepoint()];
  const versions = new Map([...placementsOf(transaction)].map((placement) => [placement, new Version()]));
  const versionOf = ({ key }: Row) => versions.get(placementOf(key));
  const isTagged = versions.size === 1;
  const outcomes = writes.map((row): Outcome => {
    const rows = row.ttl === 'keep' || row.op === 'increment' ? [rowOf(store, row.key)] : undefined;
    return { rows, ...applyWrite(store, row, versionOf(row)), op: row.op };
  });
  const failure = outcomes.find(({ status }) => status > 404);
  if (failure !== undefined) {
    rollback();
    return { status: failure.status, rows: failure.rows };
  }
  const collect = (op: string, field: string) => {
    const values = outcomes.filter((outcome) => outcome.op === op).map((outcome) => outcome[field]);
    return values.length === 0 ? undefined : values;
  };
  const hasChanges = outcomes.some(({ status }) => status < 300);
  const results = {
    incrementResults: collect('increment', 'value'),
    enqueued: collect('enqueue', 'key'),
    rows,
  };
  return {
    status: 200,
    version: hasChanges && isTagged ? [...versions.values()][0] : undefined,
    versions:
      writes.length === 0 ? undefined : writes.map((row) => (row.op === 'delete' ? null : versionOf(row))),
    unchanged: writes.length > 0 && !hasChanges ? true : undefined,
    ...results,
  };
}

const transaction: Operation = {
  parameters: [],
  validate: validateTransaction,
  apply(request, store) {
    const { transaction: identity = {}, idempotencyKey } = request;
    const keys = keysOf(identity);
    const scope =
      placementsOf(identity).size > 1 ? JSON.stringify([...new Set(keys)].sort()) : (keys[0] ?? '');
    return applyOnce(store, { scope, idempotencyKey, identity }, () => applyTransaction(request, store));
  },
};

export const keyOperations = {
  get,
  head: get,
  put: singleWrite(['ttl', 'wait'], (row, { query }) => [
    query.wait !== undefined && !(requiresAbsence(row) && row.ttl !== undefined) && 400,
  ]),
  delete: singleWrite([], () => []),
  increment: singleWrite(['increment', 'min', 'max', 'ttl'], () => []),
  renew: singleWrite(['renew'], (row) => [row.ifMatch === undefined && 428]),
  enqueue: singleWrite(['enqueue', 'delay'], rejectCondition),
  batch,
  transaction,
};
