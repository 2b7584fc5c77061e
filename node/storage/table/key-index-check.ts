/**
 * Verifies that a search of the key index has not overlooked a row.
 *
 * A row's checksum protects the rows that a search finds, but a corrupt index entry can also hide its own row, send
 * a search the wrong way, or end a scan early. A B-tree search always ends between two adjacent entries that it has
 * compared with the key. If both of them match their rows, the key therefore cannot be anywhere else.
 *
 * This does not detect entries that are missing altogether, as in a stale page. The scrub finds those.
 */
import type Database from 'better-sqlite3';
import { corruptionError } from '../storage-error.js';

const neighborSql = (comparison: '<' | '>', order: 'ASC' | 'DESC') => `SELECT * FROM (
  SELECT slot, key, id FROM main.rows INDEXED BY sqlite_autoindex_rows_1
  WHERE (slot, key) ${comparison} (@slot, @key) ORDER BY slot ${order}, key ${order} LIMIT 1)`;
const mismatchSql = `SELECT 1 FROM (${neighborSql('<', 'DESC')} UNION ALL ${neighborSql('>', 'ASC')}) AS entry
  WHERE NOT EXISTS (SELECT 1 FROM main.rows AS stored NOT INDEXED
    WHERE stored.id = entry.id AND stored.slot = entry.slot AND stored.key = entry.key)`;
const isOwnRowSql = `SELECT slot = @slot AND key = @key FROM rows NOT INDEXED
  WHERE id = (SELECT id FROM rows WHERE slot = @slot AND key = @key)`;
const mismatchMessage = 'an entry of the key index does not match its row';

/**
 * Checks the index entries before and after a key. Call it for a key that was not found, and for the first and the
 * last position of a scan, in the same read transaction.
 *
 * @throws An error that satisfies `isCorruptionError` if an entry does not match its row.
 */
export type KeyIndexCheck = (slot: number, key: Uint8Array) => void;

/** Returns the check for a connection to the table file. */
export function prepareKeyIndexCheck(database: Database.Database): KeyIndexCheck {
  const mismatch = database.prepare<{ slot: number; key: Uint8Array }, number>(mismatchSql).pluck();
  return (slot, key) => {
    if (mismatch.get({ slot, key }) !== undefined) throw corruptionError(mismatchMessage);
  };
}

/**
 * Returns a check that a write to a key will reach the key's row, if there is one. A write that missed it would leave
 * an outdated row with a valid checksum, which a later search could find.
 */
export function prepareKeyWriteCheck(database: Database.Database): KeyIndexCheck {
  const isOwnRow = database.prepare<{ slot: number; key: Uint8Array }, number>(isOwnRowSql).pluck();
  const checkNeighbors = prepareKeyIndexCheck(database);
  return (slot, key) => {
    const found = isOwnRow.get({ slot, key });
    if (found === undefined) checkNeighbors(slot, key);
    else if (found !== 1) throw corruptionError(mismatchMessage);
  };
}
