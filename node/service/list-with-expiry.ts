/**
 * Lists keys together with their expiry.
 *
 * A key's expiry is stored in a separate internal row, its expiry record (`core/protocol/model/expiry.ts`).
 * Keys and expiry records are therefore listed one after the other, and a key can change in between. They are
 * matched up as follows:
 *
 * - An expiry record contains the key version that it applies to. If that is the listed version, it is used.
 * - A key without a matching record is listed again. If its version is unchanged, it has no expiry.
 * - Otherwise, the key and its expiry record are read again together, in one transaction.
 */
import { Buffer } from 'node:buffer';
import { defaultLimits } from '../../core/limits.js';
import { resultsOfType } from '../../core/protocol/model/transaction-operations.js';
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import { expiryRecordKey, parseExpiryRecord, type ExpiryRecord } from '../../core/protocol/model/expiry.js';
import { isJobDelayRecord } from '../../core/protocol/model/job-records.js';
import { rangeBoundAfterKey, type KeyRange } from '../../core/protocol/model/key-range.js';
import type { NotAppliedOutcome, Version } from '../../core/protocol/model/operation.js';
import { jobClaimRecordKey } from '../../core/protocol/model/queue.js';
import type { RangeQuery } from '../../core/protocol/model/range-query.js';
import {
  maxRangeBoundBytes,
  type RangeChunk,
  type RangeRow,
} from '../../core/protocol/messages/range-read.js';
import type { Transaction, TransactionResult } from '../../core/protocol/model/transaction.js';
import { hasHashTag } from '../../core/ring/hash.js';
import { isRuleEnabled } from '../../core/safety-rules.js';
import type { KvBackend } from '../ports.js';
import type { Caller, OperationContext } from './operation.js';
import {
  decodeTransactionOutcome,
  encodeTransactionWrite,
  buildTtlReadTransaction,
} from './store-operations.js';
import { notAppliedOutcome } from '../../core/replication/primary/request-admission.js';

/** A listed key with its remaining TTL, if it has one. */
export interface RowWithExpiry extends RangeRow {
  /** The remaining TTL in milliseconds. */
  remainingMs?: number;
}

export interface PageWithExpiry {
  type: 'found';
  rows: RowWithExpiry[];
  /** The key after which the next page starts; null on the last page. It may no longer exist. */
  after: Uint8Array | null;
}

/**
 * The backend methods needed to list keys together with their TTLs. `write` is included because transactions
 * are submitted through it, although the transactions used here only read.
 */
export type PageReader = Pick<KvBackend, 'list' | 'write'>;

/** A read that the store could not complete. */
class ReadFailure extends Error {
  constructor(readonly outcome: NotAppliedOutcome) {
    super(outcome.detail);
  }
}

const internalPageRows = 1_000;
/** Maximum number of concurrent read transactions. Each returns a value, so this bounds memory use. */
const maxConcurrentTtlReads = 8;

/** Returns the `PageReader` through which {@link listWithExpiry} reads on behalf of `caller`. */
export function createPageReader(caller: Caller, context: OperationContext): PageReader {
  return {
    list: (query, done) => context.store.list(query, done),
    write: (operation, done) => context.write(caller, operation, done),
  };
}

/** Returns the key after which the next page starts; null on the last page. */
export function nextPageAfterKey({ rows, next }: RangeChunk): Uint8Array | null {
  return next === null ? null : (rows.at(-1)?.key ?? null);
}

/**
 * Lists one page of keys together with their expiry. Each row is consistent in itself: its value, version and
 * expiry are from the same moment. Different rows may be from different moments during the call.
 */
export function listWithExpiry(
  store: PageReader,
  query: RangeQuery,
): Promise<PageWithExpiry | NotAppliedOutcome> {
  return readPage(store, query).catch(unwrapReadFailure);
}

/**
 * Converts a thrown {@link ReadFailure} back to the failed read result that it carries. Rethrows any other
 * error.
 */
export function unwrapReadFailure(error: unknown): NotAppliedOutcome {
  if (error instanceof ReadFailure) return error.outcome;
  throw error;
}

async function readPage(store: PageReader, query: RangeQuery): Promise<PageWithExpiry> {
  const page = await list(store, query);
  const listed = page.rows;
  const expiries = await readExpiryRecords(store, query, listed, expiryRecordKey);
  const unmatched = listed.filter((row) => !expiries.has(versionedName(row)));
  const changed = isRuleEnabled('expiry-matches-version') ? await findChanged(store, query, unmatched) : [];
  const current = new Map<RangeRow, RowWithExpiry | null>(changed.map((row) => [row, null]));
  const rows: RowWithExpiry[] = [];
  let [bytes, reread] = [0, 0];
  for (const [index, row] of listed.entries()) {
    // Values may have grown since they were listed.
    if (bytes > query.bytesMax) return { type: 'found', rows, after: listed[index - 1]?.key ?? null };
    if (row === changed[reread]) {
      const group = changed.slice(reread, (reread += maxConcurrentTtlReads));
      await Promise.all(group.map(async (each) => current.set(each, await readAtomically(store, each.key))));
    }
    const found = current.has(row) ? current.get(row) : withExpiry(row, expiries.get(versionedName(row)));
    if (found === null || found === undefined) continue;
    if (query.wanted !== 'values') found.value = row.value;
    rows.push(found);
    bytes += found.value.length;
  }
  return { type: 'found', rows, after: nextPageAfterKey(page) };
}

/**
 * Adds the remaining TTL to a listed row.
 *
 * @param expiry - The key's expiry record, or undefined if it never expires. Its `at` field must already have
 *   been converted from an expiry time to the remaining milliseconds.
 */
function withExpiry(row: RangeRow, expiry: ExpiryRecord | undefined): RowWithExpiry {
  return expiry === undefined ? row : { ...row, remainingMs: expiry.at };
}

function versionedName({ key, version }: { key: Uint8Array; version: Version | null }): string {
  return `${version?.epoch}-${version?.seq} ${toKeyString(key)}`;
}

/**
 * Returns the smallest key range that contains the keys of all `rows`, or null if `rows` is empty. The rows
 * must be sorted by key, in either direction.
 */
function spanOf(rows: readonly RangeRow[]): { start: Uint8Array; end: Uint8Array } | null {
  const [one, other] = [rows[0]?.key, rows.at(-1)?.key];
  if (one === undefined || other === undefined) return null;
  const [first, last] = Buffer.compare(one, other) < 0 ? [one, other] : [other, one];
  return { start: first, end: rangeBoundAfterKey(last) };
}

/**
 * For each row that is a delayed queue job, returns the milliseconds until the job can be claimed.
 *
 * @throws {@link ReadFailure}
 */
export async function readJobDelays(
  store: PageReader,
  query: RangeQuery,
  rows: readonly RangeRow[],
): Promise<Map<RangeRow, number>> {
  const jobs = rows.filter(({ key }) => hasHashTag(key));
  const records = await readExpiryRecords(store, query, jobs, jobClaimRecordKey);
  const delays = new Map<RangeRow, number>();
  for (const job of jobs) {
    const record = records.get(versionedName(job));
    if (record !== undefined && isJobDelayRecord(record)) delays.set(job, record.at);
  }
  return delays;
}

/**
 * Reads the expiry records (the internal rows that store when a key expires) of the keys in `rows`. Records
 * that belong to another version of a key are ignored.
 *
 * @param internalKey - Maps a key to the internal key under which its record is stored.
 * @returns The records, indexed by key and version (see `versionedName`).
 */
async function readExpiryRecords(
  store: PageReader,
  query: RangeQuery,
  rows: readonly RangeRow[],
  internalKey: (key: Uint8Array) => Uint8Array,
): Promise<Map<string, ExpiryRecord>> {
  const expiries = new Map<string, ExpiryRecord>();
  const span = spanOf(rows);
  if (span === null) return expiries;
  const names = new Set(rows.map(versionedName));
  // Expiring keys are shorter than the limit, so a truncated bound selects the same ones.
  const toBound = (key: Uint8Array) => internalKey(key).subarray(0, maxRangeBoundBytes);
  const prefixBytes = internalKey(new Uint8Array(0)).length;
  for (let start: Uint8Array | null = toBound(span.start); start !== null;) {
    const page = await list(store, internalQuery(query, { start, end: toBound(span.end) }, 'values'));
    for (const { key, value } of page.rows) {
      const expiry = parseExpiryRecord(value);
      const name = versionedName({ key: key.subarray(prefixBytes), version: expiry.version });
      if (names.has(name)) expiries.set(name, expiry);
    }
    start = page.next;
  }
  return expiries;
}

/**
 * Lists the keys of `rows` again, and returns the rows whose key was not found with the same version. Those
 * keys may have changed since they were first listed.
 */
async function findChanged(store: PageReader, query: RangeQuery, rows: RangeRow[]): Promise<RangeRow[]> {
  const span = spanOf(rows);
  if (span === null) return [];
  const page = await list(store, internalQuery(query, span, 'keys'));
  const unchanged = new Set(page.rows.map(versionedName));
  return rows.filter((row) => !unchanged.has(versionedName(row)));
}

function internalQuery(query: RangeQuery, range: KeyRange, wanted: RangeQuery['wanted']): RangeQuery {
  return { ...query, range, wanted, isReverse: false, limit: internalPageRows };
}

/** Reads a key and its expiry in one transaction. Returns null if the key is absent. */
async function readAtomically(store: PageReader, key: Uint8Array): Promise<RowWithExpiry | null> {
  const { rows, results } = await readTransaction(store, buildTtlReadTransaction(key, [key]));
  const [row] = rows;
  if (row === undefined || row.version === null) return null;
  const remainingMs = resultsOfType('readTtl', results)[0]?.expiresInMs ?? null;
  return remainingMs === null ? row : { ...row, remainingMs };
}

function readTransaction(store: PageReader, transaction: Transaction): Promise<TransactionResult> {
  return new Promise((resolve, reject) => {
    store.write(encodeTransactionWrite(transaction, '', defaultLimits), (outcome) => {
      const result = decodeTransactionOutcome(outcome);
      if (result !== null && result.outcome !== 'tooLarge') return resolve(result);
      const detail = outcome.type === 'unknown' ? outcome.reason : 'a key changed while it was listed';
      reject(
        new ReadFailure(outcome.type === 'notApplied' ? outcome : notAppliedOutcome('unavailable', detail)),
      );
    });
  });
}

function list(store: PageReader, query: RangeQuery): Promise<RangeChunk> {
  return new Promise((resolve, reject) => {
    store.list(query, (result) =>
      result.type === 'found' ? resolve(result) : reject(new ReadFailure(result)),
    );
  });
}
