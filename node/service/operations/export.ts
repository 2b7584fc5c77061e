/** Exports the keys in a range with their values and expiry times, one page at a time. */
import { rangeBoundAfterKey } from '../../../core/protocol/model/key-range.js';
import type { NotAppliedOutcome } from '../../../core/protocol/model/operation.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import type { Operation, OperationContext } from '../operation.js';
import { toJsonValueFields } from '../../../platform/json-value-fields.js';
import { formatVersion } from '../key-versions.js';
import { decodeKey } from '../json-fields.js';
import { unpackRows, type RangeRow } from '../../../core/protocol/wire/packed-rows.js';
import { listWithin } from '../request-memory.js';
import type { Reservation } from '../../../core/memory/memory-budget.js';

export interface ExportCommand {
  type: 'export';
  query: RangeQuery;
  /** Whether to leave out keys that have a TTL. */
  omitsExpiring: boolean;
}

export interface ExportPage {
  type: 'found';
  /** The rows in the form that an import accepts. */
  rows: object[];
  /** Stored size of the rows, in bytes. */
  bytes: number;
  /** Number of keys that were read for this page of the export but excluded from `rows`. */
  omitted: number;
  /** The key after which the next page starts; null on the last page. */
  after: Uint8Array | null;
  /**
   * Reads the next page, which starts after `key`, as part of the same export request. It may be called again
   * after a failure.
   */
  readAfter: (key: Uint8Array) => Promise<ExportResult>;
}

export type ExportResult = ExportPage | NotAppliedOutcome;

export const exportKeysOperation: Operation<ExportCommand, ExportResult> = {
  access: 'read',

  permissions: ({ query }) => [{ verb: 'read', keys: query.range }],

  run(command, { memory }, context, done) {
    void readPage(command, memory, context).then(done);
  },
};

async function readPage(
  command: ExportCommand,
  memory: Reservation,
  context: OperationContext,
): Promise<ExportResult> {
  const { query, omitsExpiring } = command;
  const page = await new Promise<RangeResult>((resolve) => listWithin(memory, context.store, query, resolve));
  if (page.type !== 'found') return page;
  const included = unpackRows(page).filter(({ ttlMs }) => !omitsExpiring || ttlMs === null);
  // Taken after the reads, so that no expiry time is too early.
  const wallMs = context.clock.wall();
  const rows = included.map((row) => formatRow(row, wallMs));
  const readAfter = (key: Uint8Array) => {
    const range = { ...query.range, start: rangeBoundAfterKey(key) };
    return readPage({ ...command, query: { ...query, range } }, memory, context);
  };
  return {
    type: 'found',
    rows,
    bytes: page.packed.length,
    omitted: page.count - included.length,
    after: page.after,
    readAfter,
  };
}

/**
 * Formats a key as an export row. A key with a TTL gets both `expiresAt` (absolute) and `ttl` (relative). The
 * `ttl` keeps the key from living much too long if the importing cluster's clock is behind.
 */
function formatRow({ key, value, contentType, version, ttlMs, delayMs }: RangeRow, wallMs: number): object {
  const isExpiring = ttlMs !== null;
  // Remaining times are rounded down to milliseconds.
  const timeAfter = (ms: number) => new Date(Math.ceil(wallMs) + ms + 1).toISOString();
  return {
    key: decodeKey(key),
    ...toJsonValueFields(value),
    contentType: contentType === '' ? undefined : contentType,
    version: formatVersion(version),
    ttl: isExpiring ? Math.max(1, ttlMs) / 1_000 : undefined,
    expiresAt: isExpiring ? timeAfter(ttlMs) : undefined,
    notBefore: delayMs === null ? undefined : timeAfter(delayMs),
  };
}
