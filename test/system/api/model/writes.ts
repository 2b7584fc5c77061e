/** The reference model of writes, which is the same for single keys, batches, transactions and imports. */
import { applyOnce } from './idempotency.js';
import { countDefined, remainderOf, tagOf, type Outcome, type Row, type Violations } from './messages.js';
import { Version, type Content, type Entry, type Hold, type ReferenceStore } from './reference-store.js';

export const conditionFields = ['ifMatch', 'ifNoneMatch', 'ifAbsent'];
export const contentFields = ['value', 'valueBase64', 'contentType'];
export const deleteFields = ['ifMatch', 'ifNoneMatch'];
export const putFields = [...contentFields, ...conditionFields, 'ttl'];

/** The outcome of a retry whose lock or claim has ended. The first attempt was applied. */
export const ttlExpired = { status: 409, applied: 'unknown' };

export function contentOf({ value, valueBase64, contentType }: Content): Content {
  return { value, valueBase64, contentType };
}

/** Returns whether `list`, which is `*` or comma-separated versions, matches an entry. */
export function matches(list: string, entry: Entry | undefined): boolean {
  return entry !== undefined && (list === '*' || list.split(',').includes(entry.version.text ?? ''));
}

export function requiresAbsence({ ifAbsent, ifNoneMatch }: Row): boolean {
  return ifAbsent === true || ifNoneMatch === '*';
}

export function meetsCondition(row: Row, entry: Entry | undefined): boolean {
  if (requiresAbsence(row)) return entry === undefined;
  if (row.ifMatch !== undefined) return matches(row.ifMatch, entry);
  return row.ifNoneMatch === undefined || !matches(row.ifNoneMatch, entry);
}

/** Validates the options of a write of any kind. */
export function validateWrite(row: Row): Violations {
  const { op, key, ttl, ifMatch, ifNoneMatch, ifAbsent } = row;
  const isPlain = (op === 'put' || op === 'delete') && ttl === undefined;
  return [
    countDefined(ifMatch, ifNoneMatch, ifAbsent) > 1 && 400,
    !isPlain && ifMatch?.includes(',') === true && 400,
    ttl === 'keep' && (op !== 'put' || requiresAbsence(row)) && 400,
    ttl === 0 && 400,
    op === 'enqueue' && tagOf(key) === undefined && 400,
  ];
}

/** Applies a write whose condition is met. `version` is the version that it assigns. */
export function applyWrite(store: ReferenceStore, row: Row, version = new Version()): Outcome {
  const current = store.get(row.key);
  if (row.op === 'put') return put(store, row, version);
  if (row.op === 'increment') return increment(store, row, version);
  if (row.op === 'renew') return renew(current, Number(row.ttl));
  if (row.op === 'enqueue') {
    const key = row.key + store.generateName();
    store.set(key, { content: contentOf(row), version, hold: holdOf(row) });
    return { status: 201, key, version };
  }
  if (current === undefined) return { status: 404 };
  store.delete(row.key, version);
  return { status: 200, version };
}

function put(store: ReferenceStore, row: Row, version: Version): Outcome {
  const { key } = row;
  const current = store.get(key);
  if (row.ttl === 'keep' && current === undefined) return { status: 412 };
  const ttl = row.ttl === 'keep' ? current?.ttl : row.ttl;
  store.set(key, { content: contentOf(row), version, hold: holdOf(row), ttl });
  return { status: current === undefined ? 201 : 200, version, expiresIn: remainderOf(ttl) };
}

function holdOf({ delay: seconds = 0 }: Row): Hold | undefined {
  return seconds === 0 ? undefined : { seconds };
}

function increment(store: ReferenceStore, row: Row, version: Version): Outcome {
  const { key, by = 0, min = -Infinity, max = Infinity } = row;
  const current = store.get(key);
  const text = current === undefined ? '0' : (current.content.value ?? '');
  const sum = /^-?\d+\n?$/.test(text) ? Number(text) + by : NaN;
  if (!(sum >= min && sum <= max)) return { status: 409 };
  const ttl = current === undefined ? (row.ttl as number | undefined) : current.ttl;
  const content = { value: String(sum), contentType: current?.content.contentType };
  store.set(key, { content, version, ttl });
  return { status: 200, value: sum, version };
}

/** Extends the claim of a job, or else the TTL. It never shortens either, and creates no version. */
function renew(entry: Entry | undefined, seconds: number): Outcome {
  if (entry?.hold?.policy !== undefined) {
    entry.hold.seconds = Math.max(entry.hold.seconds, seconds);
    return { status: 200, version: entry.version, claimExpiresIn: remainderOf(entry.hold.seconds) };
  }
  if (entry?.ttl === undefined) return { status: 412, version: entry?.version };
  entry.ttl = Math.max(entry.ttl, seconds);
  return { status: 200, version: entry.version, expiresIn: remainderOf(entry.ttl) };
}

/** Applies a write that stands alone: a single-key request, or an operation of a batch. */
export function applySingleWrite(
  store: ReferenceStore,
  row: Row,
  idempotencyKey?: string,
  recordsNoOp = false,
): Outcome {
  const { op, key, ttl, ifMatch, by, min, max, delay } = row;
  const ifNoneMatch = requiresAbsence(row) ? '*' : row.ifNoneMatch;
  const identity = [op, contentOf(row), ttl, ifMatch, ifNoneMatch, by, min, max, delay];
  const replay = (first: Outcome): Outcome => {
    if (op !== 'put') return first;
    if (ttl === 'keep') return { ...first, expiresIn: undefined };
    if (ttl === undefined || !requiresAbsence(row)) return first;
    // The retry of a lock acquisition renews the lock, or reports that it is lost.
    const current = store.get(key);
    if (current === undefined || current.version !== first.version) return ttlExpired;
    renew(current, ttl);
    return first;
  };
  return applyOnce(store, { scope: key, idempotencyKey, identity, replay, recordsNoOp }, () => {
    const current = store.get(key);
    if (meetsCondition(row, current)) return applyWrite(store, row);
    return { status: 412, version: current?.version };
  });
}

/** Returns a key as transactions report it. */
export function rowOf(store: ReferenceStore, key: string): object {
  const entry = store.get(key);
  return entry === undefined ? { key, absent: true } : { key, ...entry.content, version: entry.version };
}
