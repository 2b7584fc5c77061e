/**
 * Runs each example application as a user would, and kills the primary of its keys while it runs.
 *
 * @level full
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, jest } from '@jest/globals';
import { connect, count } from '@kvorum/client';
import { parse } from 'yaml';
import { listenOnAddress } from '../../../platform/listen.js';
import { readRepositoryFile, shellBlocks } from '../../support/code-blocks.js';
import { itWith } from '../../support/conditional-tests.js';
import { program as kvorum } from '../cli/command.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { freePorts } from '../harness/free-ports.js';
import { runInShell } from '../harness/interactive-shell.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

const root = path.resolve(import.meta.dirname, '../../../..');
const running: Program[] = [];
let cluster: ProcessCluster;
let urls: string[];

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '8', '--restart-delay', '500']);
  urls = [0, 1, 2, 3].map((index) => cluster.workerUrl(index));
});

beforeEach(async () => {
  await cluster.settled();
});

afterEach(() => {
  for (const program of running.splice(0)) program.end('SIGKILL');
});

afterAll(() => cluster.stop());

class Program {
  output = '';
  readonly ended: Promise<unknown>;
  private readonly child: ChildProcess;

  constructor(command: readonly string[], environment: Record<string, string> = {}) {
    const [name = '', ...args] = command;
    const env = { ...process.env, KVORUM_URL: urls.join(','), ...environment };
    this.child = spawn(name, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => (this.output += text));
    this.ended = new Promise((resolve) => this.child.once('close', resolve));
    running.push(this);
  }

  end(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Returns the rest of each output line that starts with `word`. */
  lines(word: string): string[] {
    return [...this.output.matchAll(new RegExp(`^${word} (.+)$`, 'gm'))].map(([, rest = '']) => rest);
  }

  async waitForOutput(text: string): Promise<void> {
    const found = () => this.output.includes(text);
    await until(() => `${text} in:\n${this.output}`, found);
  }
}

function example(name: string, ...args: string[]): Program {
  return new Program([process.execPath, path.join(root, 'dist/client/examples', `${name}.js`), ...args]);
}

/** Starts two instances of an example web server, and returns their URLs once they are ready. */
async function servers(name: string, environment: Record<string, string> = {}): Promise<string[]> {
  const first = await freePorts(2);
  return Promise.all(
    [first, first + 1].map(async (port) => {
      const file = path.join(root, 'dist/client/examples', `${name}.js`);
      await new Program([process.execPath, file], { ...environment, PORT: String(port) }).waitForOutput(
        'ready',
      );
      return `http://127.0.0.1:${port}`;
    }),
  );
}

async function killPrimaryOf(key: string): Promise<void> {
  const { primary } = await cluster.explain(encodeURIComponent(key));
  process.kill(await cluster.pidOf(primary), 'SIGKILL');
}

const textOf = async (url: string, init?: RequestInit) => (await fetch(url, init)).text();

it('example session-store: a session survives a failover, works on any server, and is not rewritten by reads', async () => {
  const [one = '', other = ''] = await servers('session-store');
  const login = await fetch(`${one}/login/ada`, { method: 'POST' });
  // The session is stored before the response completes.
  expect(await login.text()).toBe('welcome\n');
  const [cookie = ''] = (login.headers.get('set-cookie') ?? '').split(';');
  const key = `sessions/${/s:(.+)\./.exec(decodeURIComponent(cookie))?.[1] ?? ''}`;
  const before = await connect(urls).get(key);
  expect(before?.value).toContain('ada');
  await killPrimaryOf(key);
  expect(await textOf(other, { headers: { cookie } })).toBe('ada\n');
  expect(await textOf(one)).toBe('nobody\n');
  expect((await connect(urls).get(key))?.version).toBe(before?.version);
  // The killed worker may not have restarted yet.
  const reply = await Promise.any(urls.map((url) => fetch(`${url}/v1/kv/${key}?includeTtl=true`)));
  expect(Number(reply.headers.get('Kvorum-Expires-In'))).toBeGreaterThan(0);
});

it('example session-store: a login fails if its session cannot be stored', async () => {
  const [server = ''] = await servers('session-store', {
    KVORUM_URL: urls.map((url) => `${url}/wrong-path`).join(','),
  });
  expect((await fetch(`${server}/login/ada`, { method: 'POST' })).status).toBe(500);
});

itWith('bash', 'curl')(
  'session-store: the requests in the tutorial log in and find the session',
  async () => {
    const [server = ''] = await servers('session-store');
    const commands = shellBlocks(readRepositoryFile('docs/tutorials/session-store.md'))
      .filter((block) => block.commands.startsWith('curl '))
      .map((block) => block.commands.replaceAll('localhost:3000', server));
    const cwd = mkdtempSync(path.join(tmpdir(), 'kvorum-tutorial-'));
    try {
      const terminal = { shell: 'bash', cwd, port: cluster.port, environment: {} } as const;
      const { stdout } = await runInShell(terminal, commands.join('')).ended;
      expect(stdout).toMatch(/welcome\nada\n.*"expiresIn".*ada\n/s);
    } finally {
      rmSync(cwd, { recursive: true });
    }
  },
);

it('example feature-flags: a change reaches all servers, and flags stay readable during a failover', async () => {
  const places = await servers('feature-flags');
  const shown = () => Promise.all(places.map((place) => textOf(`${place}/ada`)));
  const becomes = (text: string) => until(text, async () => (await shown()).every((found) => found === text));
  expect(await shown()).toEqual(['light\n', 'light\n']);
  const flags = connect(urls).collection('flags/');
  await flags.put('dark-mode', '100');
  await becomes('dark\n');
  await killPrimaryOf('flags/dark-mode');
  expect(await shown()).toEqual(['dark\n', 'dark\n']);
  await flags.put('dark-mode', 'a typing error');
  await becomes('light\n');
});

it('example rate-limit: the limit is exact during a failover', async () => {
  const places = await servers('rate-limit');
  const killed = killPrimaryOf('requests/ada');
  const requested = Array.from({ length: 150 }, (_, at) => fetch(`${places[at % 2] ?? ''}/ada`));
  const statuses = (await Promise.all(requested)).map(({ status }) => status);
  await killed;
  expect(statuses.filter((status) => status === 200)).toHaveLength(100);
  expect(statuses.filter((status) => status === 429)).toHaveLength(50);
});

it('example rate-limit: a request over the limit gets 429 even if its first attempt is lost', async () => {
  await connect(urls).put('requests/bob', '100');
  let connections = 0;
  const proxy = createServer((socket) => {
    connections += 1;
    if (connections === 1) socket.once('data', () => socket.destroy());
    else pipeline(socket, createConnection(cluster.port + 1, '127.0.0.1'), socket, () => undefined);
  });
  try {
    const port = await listenOnAddress(proxy, '127.0.0.1', 0);
    const [server = ''] = await servers('rate-limit', { KVORUM_URL: `http://127.0.0.1:${port}` });
    expect((await fetch(`${server}/bob`)).status).toBe(429);
  } finally {
    proxy.close();
  }
});

it('example leader-election: there is one leader at a time, and another takes over when it exits', async () => {
  const copies = [1, 2, 3].map(() => example('leader-election'));
  const reports = () => copies.flatMap((copy) => copy.lines('report').map(Number));
  const untilReport = (number: number) =>
    until(
      () => `report ${number} of ${copies.map(({ output }) => output).join('---\n')}`,
      () => Math.max(0, ...reports()) >= number,
    );
  const leader = () => {
    const last = String(Math.max(...reports()));
    return copies.find((copy) => copy.lines('report').includes(last));
  };
  await untilReport(2);
  await killPrimaryOf('{reports}:leader');
  await untilReport(Math.max(...reports()) + 3);
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    const last = Math.max(...reports());
    const ending = leader();
    ending?.end(signal);
    await ending?.ended;
    await untilReport(last + 3);
    expect(leader()).not.toBe(ending);
  }
  const all = reports();
  expect(new Set(all).size).toBe(all.length);
});

it('example job-queue: no job is lost when a worker and a consumer are killed', async () => {
  const mails = Array.from({ length: 60 }, (_, number) => `mail ${number}`);
  const [first, second] = [example('job-queue'), example('job-queue')];
  const appending = example('job-queue', ...mails);
  await killPrimaryOf('{mails}/');
  await until(
    () => `the first sends:\n${first.output}`,
    () => first.lines('sent').length > 0,
  );
  first.end('SIGKILL');
  expect(await appending.ended).toBe(0);
  // The killed consumer may have sent a mail without completing its job. That job stays in the queue until its
  // claim expires, so the output alone does not show that the queue is empty.
  const kv = connect(urls);
  await until(
    () => `an empty queue; the remaining consumer printed:\n${second.output}`,
    async () => (await count(kv, { prefix: '{mails}/' })) === 0,
  );
  second.end('SIGTERM');
  expect(await second.ended).toBe(0);
  await first.ended;
  expect(new Set([...first.lines('sent'), ...second.lines('sent')])).toEqual(new Set(mails));
});

interface Container {
  command: string[];
  startupProbe?: { exec: { command: string[] } };
}

it('example config-reload: the files of a pod stay in sync with the keys', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-pod-'));
  try {
    const text = readFileSync(path.join(root, 'client/examples/config-reload/pod.yaml'), 'utf8');
    const here = text
      .replaceAll('/tmp/', `${directory}/`)
      .replaceAll(/(?<= )\/config/g, `${directory}/config`);
    const { spec } = parse(here) as { spec: { initContainers: Container[]; containers: Container[] } };
    const [sidecar] = spec.initContainers;
    const args = sidecar?.command.slice(1) ?? [];
    const configs = connect(urls).collection('config/');
    await configs.put('greeting', 'hello');
    const watching = new Program([process.execPath, kvorum, ...args]);
    const whole = sidecar?.startupProbe?.exec.command.at(-1) ?? '';
    await until(
      () => `all files:\n${watching.output}`,
      () => existsSync(whole),
    );
    const reading = new Program(spec.containers[0]?.command ?? []);
    await reading.waitForOutput('hello\n');
    await killPrimaryOf('config/greeting');
    await configs.put('greeting', 'hello again');
    await reading.waitForOutput('hello again\n');
  } finally {
    for (const program of running) program.end('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
});

it('the README of the examples lists every example', () => {
  const page = readFileSync(path.join(root, 'client/examples/README.md'), 'utf8');
  const names = readdirSync(path.join(root, 'client/examples')).filter((name) => name.endsWith('.ts'));
  expect(names.length).toBeGreaterThan(4);
  for (const name of names)
    expect(page).toContain(`node dist/client/examples/${name.replace('.ts', '.js')}\n`);
});
