/**
 * Tests the client against real worker processes. `KVORUM_TEST_CLIENT_WRITES=10000` makes the last test
 * longer.
 *
 * @level full
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { connect, json, list, watch } from '@kvorum/client';
import { kvorum } from '../cli/command.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { runApplications } from './applications.js';
import { TruncatingProxies } from './truncating-proxies.js';
import { exportedRows } from './exported-rows.js';
import { killWorkers } from './worker-killer.js';
import { documentsWithCode, writeExamples, removeExamples, transpileExample } from './documented-code.js';
import { counterPrefix, sharedKeys, sharedPrefix, type WriterReport } from './writer.js';

const programs = 4;
const writes = Number(process.env.KVORUM_TEST_CLIENT_WRITES ?? 1_000);
const rows = 10_000;
const killsMin = 4;
const children = new Set<ChildProcess>();
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-client-'));
let cluster: ProcessCluster;
let urls: string[];

jest.setTimeout(540_000 + 60 * writes);

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '16', '--restart-delay', '500']);
  urls = [0, 1, 2, 3].map((index) => cluster.workerUrl(index));
});

afterAll(async () => {
  removeExamples();
  rmSync(directory, { recursive: true, force: true });
  for (const child of children) child.kill('SIGKILL');
  await cluster.stop();
});

describe('the client library with a real cluster', () => {
  it.each(documentsWithCode)('runs the examples in %s verbatim', async (document) => {
    const toCluster = (code: string) =>
      code.replaceAll(/localhost:740(\d)/g, (_, worker) => `127.0.0.1:${cluster.port + Number(worker)}`);
    const outputs: string[] = [];
    for (const file of writeExamples(document, toCluster)) outputs.push(await run(transpileExample(file)));
    expect(outputs.length).toBeGreaterThan(0);
    if (document === 'README.md') expect(outputs[0]).toContain(`value: 'ada'`);
  });

  it('delivers each watch event exactly once, no matter at which byte a response is truncated', async () => {
    const ways = await TruncatingProxies.to(urls);
    try {
      const reported: string[] = [];
      for await (const change of watch(connect(ways.urls), { prefix: '{cut}', initial: true })) {
        if (change.type === 'put') reported.push(change.value);
        if (ways.isOver) break;
        await connect(urls).put('{cut}', String(reported.length));
      }
      expect(reported).toEqual(reported.map((_, index) => String(index)));
      expect(ways.cuts).toBeGreaterThan(200);
      expect(reported.length).toBeGreaterThan(200);
    } finally {
      ways.close();
    }
  });

  it(`keeps its consistency guarantees under concurrent workloads while workers are killed (${programs} writers, ${writes} writes)`, async () => {
    const file = path.join(directory, 'rows');
    writeFileSync(file, exportedRows(rows));
    const command = async (...args: string[]) => {
      const { code, stderr } = await kvorum(args, { environment: { KVORUM_URL: urls.join(',') } });
      expect(code === 0 ? 'done' : `${code} ${stderr}`).toBe('done');
    };
    let isWritten = false;
    const writers = Promise.all(Array.from({ length: programs }, (_, index) => runWriter(`writer${index}`)));
    const found = await runApplications({
      store: connect(urls, { timeoutMs: 50_000 }),
      rows,
      importRows: () => command('import', file),
      injectFault: async () => {
        const writing = writers.finally(() => (isWritten = true));
        await killWorkers(cluster, (kills) => isWritten && kills >= killsMin);
        await writing;
      },
    });
    expect(found.problems).toEqual([]);
    expect(found.writes).toBeGreaterThan(100);
    await command('verify', file, '--live');
    await checkReports(await writers);
  });
});

/** Checks that the outcomes reported to the writers match the stored data. */
async function checkReports(reports: readonly WriterReport[]): Promise<void> {
  const sum = (part: 'applied' | 'notApplied' | 'unknown' | 'counted') =>
    reports.flatMap((report) => report[part]);
  const store = connect(urls, { timeoutMs: 50_000 });
  const logs = store.collection(sharedPrefix, json<string[]>());
  const found = await Promise.all(Array.from({ length: sharedKeys }, (_, key) => logs.get(String(key))));
  const writeIds = found.flatMap((entry) => entry?.value ?? []);
  const applied = new Set(writeIds);
  expect(applied.size).toBe(writeIds.length);
  expect(sum('applied').length + sum('counted').length).toBeGreaterThanOrEqual(writes);
  expect(sum('applied').filter((writeId) => !applied.has(writeId))).toEqual([]);
  expect(sum('notApplied').filter((writeId) => applied.has(writeId))).toEqual([]);
  const reported = new Set([...sum('applied'), ...sum('unknown')]);
  expect(writeIds.filter((writeId) => !reported.has(writeId))).toEqual([]);

  let total = 0;
  for await (const { value } of list(store.collection(counterPrefix))) total += Number(value);
  const counted = sum('counted');
  expect(new Set(counted).size).toBe(counted.length);
  expect(total).toBeGreaterThanOrEqual(counted.length);
  expect(total).toBeLessThanOrEqual(
    counted.length + reports.reduce((perhaps, { perhapsCounted }) => perhaps + perhapsCounted, 0),
  );
  if (process.env.KVORUM_TEST_CLIENT_WRITES !== undefined) {
    process.stderr.write(`${JSON.stringify(reports.map(({ errors }) => errors))}\n`);
  }
}

async function runWriter(name: string): Promise<WriterReport> {
  const program = path.join(import.meta.dirname, 'writer.js');
  return JSON.parse(await run(program, urls.join(','), String(writes / programs), name)) as WriterReport;
}

/** Runs a Node.js program and resolves to its stdout. */
function run(program: string, ...settings: string[]): Promise<string> {
  const env = { ...process.env, KVORUM_URL: urls.join(',') };
  const child = spawn(process.execPath, [program, ...settings], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.add(child);
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => {
      children.delete(child);
      if (code === 0) resolve(output);
      else reject(new Error(`${program} ended with code ${code}\n${output}`));
    });
  });
}
