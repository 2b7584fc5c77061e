/** The reference model of `/v1/import`. */
import { applyOnce } from './idempotency.js';
import { countDefined, type Operation, type Request, type Row, type Violations } from './messages.js';
import { isJob } from './queue-operations.js';
import type { ReferenceStore } from './reference-store.js';
import {
  applyWrite,
  contentOf,
  deleteFields,
  meetsCondition,
  putFields,
  requiresAbsence,
  validateWrite,
} from './writes.js';

function validate({ query: { partial, onConflict, dryRun }, rows = [], trailer }: Request): Violations {
  const isValid = (row: Row) => {
    const fields = [
      'key',
      'version',
      'deleted',
      ...(row.deleted ? deleteFields : [...putFields, 'expiresAt', 'notBefore']),
    ];
    const isConditional = requiresAbsence(row) || countDefined(row.ifMatch, row.ifNoneMatch) > 0;
    return ![
      Object.keys(row).some((name) => !fields.includes(name)),
      row.notBefore !== undefined && !isJob(row.key),
      row.ttl === 'keep' && row.expiresAt !== undefined,
      onConflict !== undefined && (row.deleted === true || isConditional || row.ttl === 'keep'),
      ...validateWrite({ ...row, op: 'put' }),
    ].some(Boolean);
  };
  return [
    dryRun === 'true' && onConflict === undefined && 400,
    (trailer === undefined ? partial !== 'true' : trailer.rows !== rows.length) && 400,
    !rows.every(isValid) && 400,
  ];
}

/** Imports one row, and returns the name of the counter that it increases. */
function importRow(
  row: Row,
  line: number,
  { query, idempotencyKey }: Request,
  store: ReferenceStore,
): string {
  const secondsUntil = (time = '') => (Date.parse(time) - Date.now()) / 1_000;
  const secondsLeft = secondsUntil(row.expiresAt);
  if (secondsLeft <= 0) return 'expired';
  const write = { ...row, op: row.deleted ? 'delete' : 'put' };
  if (row.expiresAt !== undefined) write.ttl = Math.min(Number(row.ttl ?? Infinity), secondsLeft);
  if (secondsUntil(row.notBefore) > 0) write.delay = secondsUntil(row.notBefore);
  const current = store.get(row.key);
  const success = current === undefined ? 'created' : 'replaced';
  if (query.onConflict !== undefined) {
    if (current && JSON.stringify(contentOf(current.content)) === JSON.stringify(contentOf(row)))
      return 'unchanged';
    if (current && query.onConflict === 'skip') return 'skipped';
    if (query.dryRun !== 'true') applyWrite(store, write);
    return success;
  }
  const rowKey = idempotencyKey && `${idempotencyKey} ${line} ${JSON.stringify(row)}`;
  const { status } = applyOnce(store, { scope: row.key, idempotencyKey: rowKey, identity: '' }, () =>
    meetsCondition(row, current) ? applyWrite(store, write) : { status: 412 },
  );
  return status === 412 ? 'conflicts' : success;
}

export const importOperation: Operation = {
  parameters: ['partial', 'onConflict', 'dryRun'],
  validate,
  apply(request, store) {
    const { rows = [], query } = request;
    const results = rows.map((row, index) => ({ row, name: importRow(row, index + 1, request, store) }));
    const rowsWith = (name: string) => results.filter((result) => result.name === name).map(({ row }) => row);
    const counts = (...names: string[]) =>
      Object.fromEntries(names.map((name) => [name, rowsWith(name).length]));
    const stored = query.dryRun === 'true' ? 0 : rowsWith('created').length + rowsWith('replaced').length;
    return {
      status: 200,
      rows: stored,
      ...counts('expired', 'conflicts'),
      ...(query.onConflict === undefined ? {} : counts('created', 'replaced', 'unchanged', 'skipped')),
    };
  },
};
