/** The bulk workload: exports a prefix while it is being written, and imports the rows under another prefix. */
import type { ExportRow } from '../../../client/src/operations/export-format.js';
import { exportKeys, importKeys } from '../../../client/src/index.js';
import { rowOf, type Actor } from './actor.js';
import { prefixes } from './keys.js';
import { readExpiry } from './sessions.js';
import { deleteRange, listAndRecord } from './writers.js';

const exported = [
  prefixes.rateLimits,
  prefixes.rateLimits,
  prefixes.cache,
  prefixes.sessions,
  prefixes.registers,
];

export async function exportAndImport(actor: Actor): Promise<void> {
  const { random } = actor;
  const prefix = random.pick(exported);
  if (random.chance(0.2)) return readExpiry(actor, prefix);
  const rows = await exportAndRecord(actor, prefix);
  if (rows.length > 0 && random.chance(0.3)) await importCopy(actor, rows);
}

async function exportAndRecord(actor: Actor, prefix: string): Promise<ExportRow[]> {
  const start = actor.now();
  let file = '';
  for await (const text of exportKeys(actor.kv, { prefix })) file += text;
  const lines = file.trim().split('\n').slice(0, -1);
  const rows = lines.map((line) => JSON.parse(line) as ExportRow);
  const recorded = rows.map(({ key, value = '', version = '', ttl, expiresAt }) => {
    const remaining = typeof ttl === 'number' ? { remainingMs: 1_000 * ttl } : {};
    return [key, { ...rowOf({ value, version }), ...remaining, expires: expiresAt !== undefined }] as const;
  });
  // An export omits a key that has expired but is not deleted yet, so only registers are known to be absent.
  if (prefix === prefixes.registers) actor.recordListing(prefix, start, new Map(recorded));
  else for (const [key, row] of recorded) actor.history.reads.push({ key, row, start, end: actor.now() });
  return rows;
}

async function importCopy(actor: Actor, rows: readonly ExportRow[]): Promise<void> {
  const prefix = `${prefixes.copies}${actor.unique()}/`;
  const copies = rows.map((row, index) => ({ ...row, key: `${prefix}${index}`, value: actor.unique() }));
  const lines = [...copies, { end: true, rows: copies.length }].map((line) => `${JSON.stringify(line)}\n`);
  const imported = importKeys(actor.kv, lines).then(() => ({}));
  await Promise.all(
    copies.map(({ key, value, expiresAt }) =>
      actor.write({ kind: 'put', key, value, keepsExpiry: expiresAt !== undefined }, () => imported),
    ),
  );
  await listAndRecord(actor, prefix);
  await exportAndRecord(actor, prefix);
  await deleteRange(actor, prefix);
}
