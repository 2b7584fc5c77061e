/**
 * Tests the ranges, dry runs, conflict reports and watch cursors of the CLI against a real cluster.
 *
 * @level gate
 */
import type { ChildProcess } from 'node:child_process';
import { beforeAll, expect, it } from '@jest/globals';
import { connect, count } from '@kvorum/client';
import { sharedCluster } from '../harness/shared-cluster.js';
import { kvorum, type CommandOptions } from './command.js';

let urls: readonly string[];
let prefix: string;

beforeAll(async () => {
  ({ urls, prefix } = await sharedCluster());
  for (const key of ['a', 'b/1', 'b/2']) await connect(urls).put(prefix + key, '');
}, 300_000);

async function run(args: string[], options: CommandOptions = {}) {
  const result = await kvorum(args, { ...options, environment: { KVORUM_URL: urls.join() } });
  return { ...result, stdout: result.stdout.toString() };
}

it('`ls` lists a range up to a limit', async () => {
  const { stdout } = await run([
    'ls',
    '--start',
    prefix,
    '--end',
    `${prefix}b/2`,
    '--reverse',
    '--limit',
    '1',
  ]);
  expect(stdout).toBe(`${prefix}b/1\n`);
});

it('`rm --dry-run` deletes nothing', async () => {
  expect(await run(['rm', '--dry-run', `${prefix}b/1`])).toMatchObject({ code: 2 });
  expect(await run(['rm', '-r', '--dry-run', `${prefix}b/`])).toMatchObject({ code: 0, stdout: '2\n' });
  expect(await count(connect(urls), { prefix: `${prefix}b/` })).toBe(2);
});

it('`txn` names the key of a conflict', async () => {
  const writes = ['free', 'a'].map((key) => ({ op: 'put', key: prefix + key, value: '', ifAbsent: true }));
  const { code, stderr } = await run(['txn', '-'], { input: JSON.stringify({ do: writes }) });
  expect([code, stderr]).toEqual([1, expect.stringContaining(`["${prefix}a"]`)]);
});

it('`watch` resumes from a printed cursor', async () => {
  const key = `${prefix}watched`;
  const firstEvent = async (...flags: string[]) => {
    const started = (child: ChildProcess) => void child.stdout?.once('data', () => child.kill('SIGINT'));
    return JSON.parse((await run(['watch', key, '-o', 'json', ...flags], { started })).stdout) as {
      cursor: string;
    };
  };
  const { cursor } = await firstEvent('--initial');
  await connect(urls).put(key, '1');
  expect(await firstEvent('--since', cursor)).toMatchObject({ type: 'put', key });
});
