/**
 * SQL for a table that reduces log entries to the latest put or delete, and the latest renewal, of each key.
 * Changes can be added in any order. A renewal applies only if it is later than the key's version.
 */
import { headColumnsSql, overwriteColumnsSql } from '../../platform/row-columns.js';

const contentColumns = `log_time, kind, value, ${headColumnsSql}`;

/** The columns of the table. The `changes` table of a tail file has them too. */
export const changeColumnsSql = `partition, key, ${contentColumns}`;

export const latestChangesSchemaSql = `CREATE TABLE changes (${changeColumnsSql});
CREATE UNIQUE INDEX changes_by_key ON changes (partition, key, kind = 'renew');`;

/** Returns a statement that adds the changes of `source`, which is a `SELECT` or a `VALUES` clause. */
export function addChangesSql(source: string): string {
  return `INSERT INTO changes ${source}
    ON CONFLICT DO UPDATE SET ${overwriteColumnsSql(contentColumns)} WHERE excluded.seq >= changes.seq`;
}
