/**
 * Runs the documented Python, Go and Java code unchanged. While it runs, the primary of its key is killed, and
 * its token and CA are replaced.
 *
 * @level full
 */
import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, jest } from '@jest/globals';
import { connect } from '@kvorum/client';
import type { Dependency } from '../../support/optional-dependencies.js';
import { itWith } from '../../support/conditional-tests.js';
import { hostileServer, serverFaults } from '../client/hostile-server.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { withRotatingCredentials } from '../security/rotating-credentials.js';
import { until } from '../../support/until.js';

interface Language {
  need: Dependency;
  /** Command to run in the code's directory. The program's name is appended to it. */
  command: string[];
  /** Additional files to create, by name. */
  files?: Record<string, string>;
  /** Names of the documented example program and of the program that tests the edge cases. */
  programs: [string, string];
}

const languages: Record<string, Language> = {
  python: { need: 'python3', command: ['python3'], programs: ['greeting.py', 'check.py'] },
  go: {
    need: 'go',
    command: ['go', 'run', 'kvorum.go'],
    files: { 'go.mod': 'module greeting\n\ngo 1.27\n' },
    programs: ['main.go', 'check.go'],
  },
  java: { need: 'java', command: ['java'], programs: ['Greeting.java', 'Check.java'] },
};

jest.setTimeout(300_000);

const root = path.resolve(import.meta.dirname, '../../../..');
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-languages-'));
let cluster: ProcessCluster;
let urls: string[];

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '8', '--restart-delay', '500']);
  urls = [0, 1, 2, 3].map((index) => cluster.workerUrl(index));
});

afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await cluster.stop();
});

describe.each(Object.entries(languages))('the documented code for %s', (name, language) => {
  itWith(language.need)(
    'runs, preserves binary values, and survives a worker failure and new credentials',
    async () => {
      const place = path.join(directory, name);
      mkdirSync(place);
      writeFiles(name, place, language);
      const [greeting, check] = language.programs;
      const start = language.command;
      expect(await run([...start, greeting], place)).toContain('current value: hello');
      await expectToLeaveFaultyEndpoints([...start, greeting], place);
      const store = connect(urls);
      await store.delete('stop');
      const output = await run([...start, check], place, async () => {
        await cluster.settled();
        const { primary } = await cluster.explain('number');
        const before = (await store.get('number'))?.value;
        process.kill(await cluster.pidOf(primary), 'SIGKILL');
        await until('writes resume', async () => (await store.get('number'))?.value !== before);
        await store.put('stop', '');
      });
      await cluster.settled();
      expect(output).toContain(`last ${(await store.get('number'))?.value ?? 'nothing'}\n`);
      await store.delete('stop');
      await withRotatingCredentials(urls[0] ?? '', async (environment, rotate) => {
        const rotateAndStop = async () => {
          await rotate();
          await store.put('stop', '');
        };
        await run([...start, check], place, rotateAndStop, environment);
      });
    },
  );
});

/** Runs the example with a stalled and a slow endpoint before the workers. Each must get only one request. */
async function expectToLeaveFaultyEndpoints(command: string[], place: string): Promise<void> {
  const success = 'HTTP/1.1 200 OK\r\nETag: "1-1"\r\nConnection: close\r\nContent-Length: 0\r\n\r\n';
  const faulty = [
    await hostileServer(serverFaults['stalls within the body']),
    await hostileServer((socket) => setTimeout(() => socket.end(success), 700)),
  ];
  try {
    const environment = { KVORUM_URL: [...faulty.map(({ url }) => url), ...urls].join(',') };
    expect(await run(command, place, undefined, environment)).toContain('current value: hello');
    expect(faulty.map(({ requests }) => requests())).toEqual([1, 1]);
  } finally {
    for (const { close } of faulty) close();
  }
}

/**
 * Writes each code block of the document to the file named in the preceding line, and adds the test files.
 */
function writeFiles(name: string, place: string, { files = {}, programs: [, check] }: Language): void {
  const page = readFileSync(path.join(root, 'docs/how-to/clients', `${name}.md`), 'utf8');
  const blocks = [...page.matchAll(/`([\w.]+)`[^`]*:\n\n```\w+\n(.*?)^```$/gms)];
  expect(blocks).toHaveLength(2);
  for (const [, file = '', code = ''] of blocks) {
    const here = code.replaceAll(
      /http:\/\/localhost:740(\d)/g,
      (_, worker) => urls[Number(worker) - 1] ?? '',
    );
    writeFileSync(path.join(place, file), here);
  }
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(place, file), text);
  copyFileSync(path.join(root, 'test/system/other-languages', check), path.join(place, check));
}

/** Runs a program and returns its output. Calls `whenReady` when it prints "ready", and waits for both. */
async function run(
  [program = '', ...args]: readonly string[],
  cwd: string,
  whenReady: () => Promise<void> = () => Promise.resolve(),
  environment: Record<string, string> = {},
): Promise<string> {
  const env = { ...process.env, KVORUM_URL: urls.join(','), ...environment };
  const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  let ready: Promise<void> | undefined;
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (!output.includes('ready')) return;
      ready ??= whenReady().catch((error: unknown) => {
        output += String(error);
        child.kill();
      });
    });
  const code = await new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  await ready;
  expect(code === 0 ? 'fine' : output).toBe('fine');
  return output;
}
