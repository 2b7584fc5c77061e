/** Imports and exports keys in bulk through the Service, from the load generator's pod. */
import { waitFor } from '../commands.js';
import { parseVersion } from '../load-history.js';
import type { RestoredRow } from '../restored-state.js';
import type { Trial } from '../trial.js';

/** Maximum number of rows per import request. */
const rowsMax = 50_000;
const storeMsMax = 120_000;
const readMsMax = 300_000;

interface ExportedRow {
  key: string;
  value: string;
  version: string;
  /** Set only on the last line of an export. */
  end?: true;
}

/** Script that sends its standard input to the import endpoint. */
const importProgram = `
  import { buffer } from 'node:stream/consumers';
  const response = await fetch(process.argv[1] + '/v1/import', { method: 'PUT', body: await buffer(process.stdin) });
  process.stdout.write(await response.text());
  process.exitCode = response.ok ? 0 : 1;`;
const exportProgram = `
  import { pipeline } from 'node:stream/promises';
  const response = await fetch(process.argv[1] + '/v1/export?prefix=' + encodeURIComponent(process.argv[2]));
  if (!response.ok) throw new Error(response.status + ' ' + (await response.text()));
  await pipeline(response.body, process.stdout);`;

/** Returns the generated keys and values for the indexes from `from` up to, but excluding, `to`. */
export function generateRows(prefix: string, from: number, to: number): [key: string, value: string][] {
  return Array.from({ length: to - from }, (_, at) => [`${prefix}${from + at}`, `kept-${from + at}`]);
}

export async function storeGeneratedRows(trial: Trial, prefix: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += rowsMax) {
    const rows = generateRows(prefix, from, Math.min(from + rowsMax, count));
    await importRows(
      trial,
      rows.map(([key, value]) => ({ key, value })),
    );
  }
}

/** Imports the rows in one request, which is retried until it succeeds. */
export async function importRows(trial: Trial, rows: readonly object[]): Promise<void> {
  const input = [...rows, { end: true, rows: rows.length }].map((row) => `${JSON.stringify(row)}\n`).join('');
  await waitFor('an import', storeMsMax, () => inPod(trial, importProgram, [], input));
}

/** Exports all keys with the prefix. */
export async function readRows(trial: Trial, prefix: string): Promise<RestoredRow[]> {
  const lines = (await inPod(trial, exportProgram, [prefix])).trimEnd().split('\n');
  const rows = lines.map((line) => JSON.parse(line) as ExportedRow);
  if (rows.pop()?.end !== true) throw new Error('the export was truncated');
  return rows.map(({ key, value, version }) => ({ key, value, version: parseVersion(`"${version}"`) }));
}

async function inPod(trial: Trial, program: string, args: string[], input?: string): Promise<string> {
  const { host, port } = await trial.serviceTarget();
  const { podName } = await trial.loadOnSomeNode();
  const command = ['node', '--input-type=module', '--eval', program, `http://${host}:${port}`, ...args];
  const options = { timeoutMs: readMsMax, ...(input === undefined ? {} : { input }) };
  return trial.kubernetes.kubectl(['exec', '--stdin', podName, '--', ...command], options);
}
