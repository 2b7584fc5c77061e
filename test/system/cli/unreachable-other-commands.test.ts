/**
 * Extends the exit code checks of `unreachable.test.ts` to all other commands that contact a cluster.
 *
 * @level full
 */
import { fork } from 'node:child_process';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { enqueue, connect } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';
import { hostileServer, serverFaults } from '../client/hostile-server.js';
import { startStubServer } from './stub-server.js';
import type { Commands } from './command-batch.js';
import { writeSampleBackup } from '../../support/sample-backup.js';

jest.setTimeout(240_000);

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-out-of-reach-'));
const rows = path.join(directory, 'rows.ndjson');
const transaction = path.join(directory, 'transaction.json');
const backups = path.join(directory, 'backups');
const closers: (() => void)[] = [];

type Place = 'nobody' | 'unauthorized' | 'malformed' | 'no quorum' | 'no store' | 'breaks off';

interface CommandCase {
  words: string[];
  /**
   * The exit code if no complete response arrives. Some writing commands probe the cluster first, and exit
   * with 3.
   */
  unsure: 3 | 5;
  /** Failures after which the command keeps running, as documented in the CLI reference. */
  goesOn?: Place[];
}

const away: Place[] = ['nobody', 'no quorum', 'breaks off'];
const commands: CommandCase[] = [
  { words: ['get', 'key', '--at-version', '1-1'], unsure: 3 },
  { words: ['rm', '-r', 'prefix'], unsure: 5 },
  { words: ['ls'], unsure: 3 },
  { words: ['export'], unsure: 3 },
  { words: ['import', rows], unsure: 3 },
  { words: ['verify', rows, '--live'], unsure: 3 },
  { words: ['history', 'key'], unsure: 3 },
  { words: ['undo', 'key'], unsure: 3 },
  { words: ['incr', 'key'], unsure: 5 },
  { words: ['txn', transaction], unsure: 5 },
  { words: ['lock', 'key', '--', 'false'], unsure: 5 },
  { words: ['enqueue', '{queue}/', 'job'], unsure: 5 },
  { words: ['consume', '{queue}/', '--until-empty', '--', 'false'], unsure: 5 },
  { words: ['consume', '{queue}/', '--', 'false'], unsure: 5, goesOn: [...away, 'no store'] },
  { words: ['queue', '{queue}/'], unsure: 3 },
  { words: ['dead-letters', '{queue}/'], unsure: 3 },
  { words: ['redrive', '{queue}/'], unsure: 3 },
  { words: ['watch', 'prefix'], unsure: 3, goesOn: [...away, 'no store'] },
  { words: ['whoami'], unsure: 3 },
  { words: ['ui', '--no-open'], unsure: 3, goesOn: ['unauthorized'] },
  { words: ['backup'], unsure: 3 },
  { words: ['restore', '', '--from', backups], unsure: 3 },
];

/** The URL and expected exit code for each kind of failure. */
const places = new Map<Place, { url: string; ending: number | 'unsure' }>();

beforeAll(async () => {
  writeFileSync(rows, '{"key":"a","value":"1"}\n{"end":true,"rows":1}\n');
  writeFileSync(transaction, '{"do":[{"op":"put","key":"{a}","value":"1"}]}');
  await writeSampleBackup(backups);
  const silentServer = await hostileServer(() => undefined);
  silentServer.close();
  const breaking = await hostileServer(serverFaults['closes within the body']);
  closers.push(breaking.close);
  const response = async (status: number, code: string) => {
    const { url, close } = await startStubServer(status, code);
    closers.push(close);
    return url;
  };
  places.set('nobody', { url: silentServer.url, ending: 3 });
  places.set('unauthorized', { url: await response(401, 'unauthorized'), ending: 4 });
  places.set('malformed', { url: await response(400, 'malformed-key'), ending: 2 });
  places.set('no quorum', { url: await response(503, 'no-quorum'), ending: 3 });
  places.set('no store', { url: await response(200, ''), ending: 'unsure' });
  places.set('breaks off', { url: breaking.url, ending: 'unsure' });
});

afterAll(() => {
  for (const close of closers) close();
  rmSync(directory, { recursive: true, force: true });
});

it('when the cluster is unreachable, every command exits with the matching exit code and prints nothing to stdout', async () => {
  const runs = commands.flatMap(({ words, unsure, goesOn = [] }) =>
    [...places].flatMap(([place, { url, ending }]) => {
      if (goesOn.includes(place)) return [];
      const store = [words[0] === 'backup' ? '--controller' : '--endpoint', url, '--timeout', '1s'];
      const [name = '', ...rest] = words;
      const expected = `${words.join(' ')}, ${place}: ${ending === 'unsure' ? unsure : ending}`;
      return [{ expected, line: [name, ...store, ...rest], about: `${words.join(' ')}, ${place}` }];
    }),
  );
  const { codes, stdout } = await codesOf(runs.map(({ line }) => line));
  expect(runs.map(({ about }, index) => `${about}: ${codes[index]}`)).toEqual(
    runs.map(({ expected }) => expected),
  );
  expect(stdout).toBe('');
});

it('`consume --until-empty` exits with 5 if the cluster becomes unavailable after a job', async () => {
  const store = new MemoryStore();
  await enqueue(connect('http://store', { fetch: store.fetch }), '{queue}/', 'job');
  let isDone = false;
  const server = createServer((request, response) => {
    const { method = '', url = '', headers } = request;
    void buffer(request).then(async (body) => {
      if (isDone) return response.writeHead(503).end();
      const init = {
        method,
        headers: headers as Record<string, string>,
        body,
        signal: new AbortController().signal,
      };
      const reply = await store.fetch(`http://store${url}`, {
        ...init,
        redirect: 'manual',
        cache: 'no-store',
      });
      isDone = method === 'DELETE';
      response.writeHead(reply.status, { ETag: reply.headers.get('etag') ?? '' });
      return response.end(new Uint8Array(await reply.arrayBuffer()));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closers.push(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const line = ['consume', '{queue}/', '--until-empty', '--endpoint', url, '--timeout', '1s', '--', 'true'];
  expect((await codesOf([line])).codes).toEqual([5]);
  expect(isDone).toBe(true);
});

/** Runs all commands in one child process and returns their exit codes. */
function codesOf(lines: Commands): Promise<{ codes: number[]; stdout: string }> {
  const child = fork(path.join(import.meta.dirname, 'command-batch.js'), [], {
    stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
    env: { ...process.env, KVORUM_URL: '', KVORUM_TOKEN: '' },
  });
  closers.push(() => child.kill());
  let stdout = '';
  let codes: number[] = [];
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
  child.once('message', (message) => (codes = message as number[]));
  child.send(lines);
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', () => resolve({ codes, stdout }));
  });
}
