/**
 * `kvorum export`, `import` and `verify` with pipes, changing files and large files.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, jest } from '@jest/globals';
import { exportedRows } from '../client/exported-rows.js';
import { RunningApi } from '../../integration/api/running-api.js';
import { kvorum, type CommandOptions } from './command.js';

jest.setTimeout(120_000);

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-export-'));
const api = new RunningApi();
beforeAll(() => api.start());
afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await api.stop();
});
beforeEach(() => api.store.rows.clear());

function run(args: string[], { environment, ...others }: CommandOptions = {}) {
  return kvorum(args, {
    ...others,
    environment: { KVORUM_URL: api.url(''), TMPDIR: directory, ...environment },
  });
}

it('`kvorum export` and `import` preserve TTLs, and report expired rows', async () => {
  await api.put('lock?ttl=600', 'holder');
  const [row = ''] = (await run(['export'])).stdout.toString().split('\n');
  expect((await run(['export', '--omit-expiring'])).stdout.toString()).toBe(
    '{"end":true,"rows":0,"omitted":1}\n',
  );
  api.store.rows.clear();
  const input = `${row}\n{"key":"old","value":"","expiresAt":"2001-01-01T00:00:00Z"}\n`;
  const { code, stderr } = await run(['import', '--partial', '-'], { input });
  expect(code).toBe(0);
  expect(stderr).toContain('skipped 1 expired row\n');
  expect((await api.fetch('/v1/kv/lock?includeTtl=true')).headers.has('Kvorum-Expires-In')).toBe(true);
});

it('`kvorum import` names the option for plain NDJSON, and `kvorum delete` removes the key again', async () => {
  const input = '{"key":"plain","value":"1"}\n';
  const refused = await run(['import', '-'], { input });
  expect([refused.code, refused.stderr, api.store.rows.size]).toEqual([
    1,
    expect.stringContaining('--partial'),
    0,
  ]);
  expect([(await run(['import', '--partial', '-'], { input })).code, api.store.rows.size]).toEqual([0, 1]);
  expect((await run(['delete', 'plain'])).code).toBe(0);
  expect((await run(['get', 'plain'])).code).toBe(1);
});

it('`kvorum import` reads a FIFO once, and leaves no temporary file', async () => {
  const fifo = path.join(directory, 'fifo');
  execFileSync('mkfifo', [fifo]);
  const codeOf = async (...args: string[]) =>
    (await Promise.all([run([...args, fifo]), writeFile(fifo, exportedRows(2))]))[0].code;
  expect(await codeOf('verify', '--live')).toBe(1);
  expect(await codeOf('import')).toBe(0);
  expect([...api.store.rows.keys()]).toEqual(['rows/0', 'rows/1']);
  expect(readdirSync(directory).filter((name) => name.includes('spool'))).toEqual([]);
});

it('`kvorum import` imports the contents that it validated, even if the file changes', async () => {
  const file = path.join(directory, 'changing');
  writeFileSync(file, exportedRows(2));
  // The command connects after the validation.
  api.api.server.once('connection', () => writeFileSync(file, exportedRows(1)));
  expect((await run(['import', file])).code).toBe(0);
  expect(api.store.rows.size).toBe(2);
});

it('`kvorum import` stores nothing of a file whose last line is invalid', async () => {
  const input = Buffer.from(exportedRows(3_000).replace('"rows/2999"', '"\xe4"'), 'latin1');
  const { code, stderr } = await run(['import', '-'], { input });
  expect([code, api.store.rows.size]).toEqual([1, 0]);
  expect(stderr).toContain('line 3000: invalid UTF-8. Nothing was stored.');
});

it('the CLI rejects a transaction that is not valid UTF-8', async () => {
  const input = Buffer.from('{"do":[{"op":"put","key":"a","value":"caf\xe9"}]}', 'latin1');
  expect([(await run(['txn', '-'], { input })).code, api.store.rows.size]).toEqual([2, 0]);
});

it('`kvorum verify` handles a file that is larger than its heap', async () => {
  const file = path.join(directory, 'large');
  const megabyte = `{"key":"k","value":"${'x'.repeat(10_000)}"}\n`.repeat(100);
  for (let count = 0; count < 100; count += 1) appendFileSync(file, megabyte);
  const environment = { NODE_OPTIONS: '--max-old-space-size=48' };
  const { code, stderr } = await run(['verify', '--partial', file], { environment });
  expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining('10000 rows') });
});
