/**
 * `kvorum lock` and `kvorum consume` stop all processes of their command. The cluster is in memory.
 *
 * @level full
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { enqueue, claim, connect, withLock } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';
import { program } from './command.js';
import { itWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-processes-'));
const store = new MemoryStore();
const kv = connect('http://store', { fetch: store.fetch });
/** Requests for these locks get no response. */
const unreachable = new Set<string>();
const children: ChildProcess[] = [];
/** The standard error of all child processes, which explains why a command has not started. */
let errorOutput = '';

const server = createServer((request, response) => {
  const { method = '', url = '' } = request;
  if ([...unreachable].some((name) => url.includes(`key=${name}`))) return;
  const names = ['If-Match', 'If-None-Match', 'Idempotency-Key'].filter(
    (name) => name.toLowerCase() in request.headers,
  );
  const headers = Object.fromEntries(
    names.map((name) => [name, String(request.headers[name.toLowerCase()])]),
  );
  void buffer(request).then(async (body) => {
    const signal = new AbortController().signal;
    const reply = await store.fetch(`http://store${url}`, {
      method,
      headers,
      body,
      signal,
      redirect: 'manual',
      cache: 'no-store',
    });
    for (const name of ['etag', 'kvorum-version']) response.setHeader(name, reply.headers.get(name) ?? '');
    response.writeHead(reply.status).end(new Uint8Array(await reply.arrayBuffer()));
  });
});

beforeAll(async () => {
  // A grandchild that records its process ID, and runs until it is stopped or the directory is removed.
  writeFileSync(path.join(directory, 'loop'), 'echo $$ > "$1.pid"; while [ -e loop ]; do sleep 0.2; done\n');
  await once(server.listen(0, '127.0.0.1'), 'listening');
});

afterAll(() => {
  for (const child of children) child.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
  server.close().closeAllConnections();
});

function start(command: string, args: readonly string[], stdio: 'ignore' | 'pipe' = 'ignore'): ChildProcess {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const child = spawn(command, args, {
    cwd: directory,
    stdio: [stdio, stdio, 'pipe'],
    env: { ...process.env, KVORUM_URL: url, KVORUM_TOKEN: '', SHELL: '/bin/sh' },
  });
  child.stderr?.on('data', (chunk: Buffer) => (errorOutput += chunk.toString()));
  children.push(child);
  return child;
}

const cli = (...args: string[]) => start(process.execPath, [program, ...args]);

/** Waits for the process ID of a `loop` script. It must not block, because this process also serves the CLI. */
function pidOf(name: string): Promise<number> {
  return until(
    () => `${name} has started (standard error: ${errorOutput})`,
    async () => {
      const line = await readFile(path.join(directory, `${name}.pid`), 'utf8');
      return line.endsWith('\n') ? Number(line) : undefined;
    },
  );
}

/** Returns whether a process exists and is not a zombie. Rejects if `ps` cannot be started. */
async function isRunning(pid: number): Promise<boolean> {
  const ps = spawn('ps', ['-o', 'stat=', '-p', String(pid)]);
  const [state] = await Promise.all([text(ps.stdout), once(ps, 'exit')]);
  return /^\s*[^Z\s]/.test(state);
}

/** Returns whether a process is running at the moment when the next holder acquires the lock. */
function outlivesLock(name: string, pid: number): Promise<boolean> {
  return withLock(kv, name, () => isRunning(pid), { waitMs: 40_000 });
}

describe('no process of the command outlives the lock', () => {
  const stubborn = (name: string) => `trap "" TERM; sh loop ${name}; true`;
  const cases: [string, (name: string) => string, (holder: ChildProcess, name: string) => unknown][] = [
    ['unreachable', stubborn, (_holder, name) => unreachable.add(name)],
    ['sigkill', stubborn, (holder) => holder.kill('SIGKILL')],
    ['sigstop', stubborn, (holder) => holder.kill('SIGSTOP')],
    ['sigterm', (name) => `sh loop ${name}; true`, (holder) => holder.kill('SIGTERM')],
    ['sigquit', (name) => `ulimit -c 0; sh loop ${name}; true`, (holder) => holder.kill('SIGQUIT')],
    ['orphan', (name) => `sh loop ${name} & until [ -s ${name}.pid ]; do sleep 0.1; done`, () => undefined],
  ];

  it.concurrent.each(cases)('%s', async (name, script, fault) => {
    const holder = cli('lock', name, '--ttl', '10s', '--', 'sh', '-c', script(name));
    const pid = await pidOf(name);
    fault(holder, name);
    expect(await outlivesLock(name, pid)).toBe(false);
  });
});

it('on SIGTERM, `kvorum consume` stops the child processes of the running job and returns the job to the queue', async () => {
  await enqueue(kv, '{jobs}/', 'job');
  const consumer = cli('consume', '{jobs}/', '--', 'sh', '-c', 'sh loop job; true');
  const pid = await pidOf('job');
  consumer.kill('SIGTERM');
  expect(await once(consumer, 'exit')).toEqual([null, 'SIGTERM']);
  expect(await isRunning(pid)).toBe(false);
  expect((await claim(kv, '{jobs}/'))?.attempt).toBe(1);
});

// Orphans of an interactive command are found on Linux only, and `script` from util-linux creates the terminal.
itWith('linux')('an interactive command reads /dev/tty and receives Ctrl-C', async () => {
  const script = '(sh loop orphaned &); read answer < /dev/tty; echo $answer > answer; sh loop foreground';
  const line = `exec '${process.execPath}' '${program}' lock terminal -- sh -c '${script}'`;
  const terminal = start('script', ['-qec', line, '/dev/null'], 'pipe');
  const orphan = await pidOf('orphaned');
  terminal.stdin?.write('yes\n');
  const foreground = await pidOf('foreground');
  terminal.stdin?.write('\x03');
  expect(await once(terminal, 'exit')).toEqual([130, null]);
  expect(readFileSync(path.join(directory, 'answer'), 'utf8')).toBe('yes\n');
  expect([await isRunning(foreground), await isRunning(orphan), await kv.get('terminal')]).toEqual([
    false,
    false,
    undefined,
  ]);
});
