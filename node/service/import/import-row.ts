/** Converts JSON rows to writes. The rows come from an import file or from restoring keys from a backup. */
import * as z from 'zod';
import type { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import { parseJobKeyBytes } from '../../../core/protocol/model/queue.js';
import { quoteFieldName, validateJson } from '../json-validation.js';
import { malformedBodyError } from '../json-fields.js';
import { deleteSchema, putSchema, rowToDelete, rowToPut } from '../write-field-schemas.js';
import { checkPut, ttlSecondsMax, type Put, type Write } from '../write.js';

export interface ImportRow {
  write: Write;
  /**
   * The row's expiry time in Unix milliseconds, or Infinity if it has none. The import skips a row that has
   * already expired.
   */
  expiresAtMs: number;
  /** The line number in the file; 0 if there is no file. */
  line: number;
  /**
   * The idempotency key that makes retrying the row's write safe. Unused if the row is compared with the
   * stored value before it is written.
   */
  idempotencyKey: string;
  /** Whether the import file may contain the same key again on a later line. */
  mayBeOverwritten?: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Fields that every import row may have. `version` is ignored, because the importing cluster assigns its own
 * versions.
 */
const commonShape = { version: z.string().optional(), deleted: z.boolean().optional() };
const timestamp = z.iso
  .datetime({ offset: true, error: 'must be an RFC 3339 timestamp such as 2030-01-31T12:00:00Z' })
  .transform((text) => Date.parse(text))
  .optional();
const putRow = putSchema({ ...commonShape, expiresAt: timestamp, notBefore: timestamp });
const deleteRow = deleteSchema(commonShape);

/**
 * Parses and validates a row.
 *
 * @param where - The position of the row, for error messages.
 * @param wallMs - The current wall-clock time.
 * @throws KvorumError if the row is invalid.
 */
export function parseImportRow(fields: Fields, where: string, limits: Limits, wallMs: number): ImportRow {
  const permanent = { expiresAtMs: Infinity, line: 0, idempotencyKey: '' };
  if (fields.deleted === true)
    return { ...permanent, write: rowToDelete(validateJson(deleteRow, fields, where), where) };
  const row = validateJson(putRow, fields, where);
  const put = rowToPut(row, where, limits);
  if (row.notBefore !== undefined) addDelay(put, row.notBefore, wallMs, where);
  const { expiresAt: expiresAtMs } = row;
  if (expiresAtMs === undefined) return { ...permanent, write: put };
  const { expiry } = put;
  if (expiry?.type === 'keep')
    throw malformedBodyError(where, 'expiresAt and "ttl":"keep" cannot be combined');
  // If a row also has `ttl`, the earlier expiry applies.
  if (expiry?.type === 'ttl' && wallMs + expiry.ttlMs < expiresAtMs)
    return { ...permanent, write: put, expiresAtMs };
  if (expiresAtMs - wallMs > ttlSecondsMax * 1_000)
    throw malformedBodyError(where, `expiresAt must be at most ${ttlSecondsMax} seconds from now`);
  put.expiry = { type: 'at', wallMs: expiresAtMs };
  checkPut(put, where);
  return { ...permanent, write: put, expiresAtMs };
}

function addDelay(put: Put, notBeforeMs: number, wallMs: number, where: string): void {
  if (parseJobKeyBytes(put.key) === null)
    throw malformedBodyError(
      where,
      'notBefore requires the key of a job, which has a {tag} and ends with a job ID',
    );
  if (notBeforeMs - wallMs > ttlSecondsMax * 1_000)
    throw malformedBodyError(where, `notBefore must be at most ${ttlSecondsMax} seconds from now`);
  if (notBeforeMs > wallMs) put.notBeforeMs = notBeforeMs;
}

/**
 * Returns a message that names a row's key and explains why {@link parseImportRow} rejected the row. The
 * message does not claim that nothing was applied, because earlier rows may have been stored.
 */
export function describeRowError({ key }: Fields, error: KvorumError): string {
  const reason = error.detail.replace(/^Nothing was applied: /, '').replace(/\.$/, '');
  return typeof key === 'string' ? `${reason}; the key is ${quoteFieldName(key)}` : reason;
}
