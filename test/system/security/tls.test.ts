/**
 * End-to-end tests of `npm start -- --tls` with the CLI and the client library.
 *
 * @level full
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import type { AgentFetch } from '../../../cli/connection/http-agent-fetch.js';
import { fetchWithCa } from '../../../cli/connection/custom-ca-fetch.js';
import { createCa } from '../../../platform/tls/built-in-ca.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(600_000);
const dist = path.resolve(import.meta.dirname, '../../..');
let cluster: ProcessCluster;
let ca: string;
let request: (worker: number, target: string) => ReturnType<AgentFetch>;

beforeAll(async () => {
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '3',
    '--partitions',
    '8',
    '--no-restart',
    '--tls',
  ]);
  ca = path.join(cluster.directory, 'tls/ca.crt');
  const fetch = fetchWithCa(ca);
  const rest = { method: 'GET', headers: {}, redirect: 'manual', cache: 'no-store' } as const;
  request = (worker, target) => fetch(url(worker) + target, { ...rest, signal: AbortSignal.timeout(20_000) });
});
afterAll(() => cluster.stop());

const url = (worker: number) => cluster.workerUrl(worker).replace('http:', 'https:');

function run(args: string[], environment: Record<string, string>) {
  const env = { ...process.env, KVORUM_TOKEN: '', KVORUM_URL: url(0), ...environment };
  return spawnSync(process.execPath, args, { env, encoding: 'utf8' });
}

it('a cluster with TLS serves the CLI and clients that trust its CA, and rejects plaintext', async () => {
  const command = path.join(dist, 'cli/main.js');
  expect(run([command, 'put', 'greeting', 'hello'], { KVORUM_CA: ca }).status).toBe(0);
  expect(run([command, '--ca', ca, 'get', 'greeting'], {}).stdout).toBe('hello');
  const outsider = run([command, 'put', 'greeting', 'bye'], {});
  expect([outsider.status, outsider.stderr]).toEqual([3, expect.stringContaining('not trusted')]);
  const client = pathToFileURL(path.join(dist, 'client/src/index.js')).href;
  const program = `import { connect } from '${client}'; console.log((await connect().get('greeting')).value);`;
  const args = ['--input-type=module', '--eval', program];
  expect(run(args, { NODE_EXTRA_CA_CERTS: ca }).stdout).toBe('hello\n');
  expect((await fetch(`${cluster.workerUrl(0)}/v1/kv/greeting`)).status).toBe(403);
});

it('NODE_TLS_REJECT_UNAUTHORIZED=0 does not disable verification in the CLI, the servers or the client', () => {
  const insecure = { NODE_TLS_REJECT_UNAUTHORIZED: '0' };
  const cli = run([path.join(dist, 'cli/main.js'), 'get', 'absent'], insecure);
  expect([cli.status, cli.stderr]).toEqual([3, expect.stringMatching(/is ignored[^]*not trusted/)]);

  const moduleUrl = (file: string) => pathToFileURL(path.join(dist, file)).href;
  // The worker and the operator read their settings before they open a connection.
  const server = `
    import { readSettings } from '${moduleUrl('platform/process-lifecycle.js')}';
    console.log(readSettings({ name: 'server', description: '' }, {}, () => []).warnings);
    await fetch('${url(0)}/livez').catch((error) => console.log(error.cause.code));`;
  expect(run(['--eval', server], insecure).stdout).toMatch(/is ignored[^]*UNABLE_TO_VERIFY/);

  const otherCa = path.join(cluster.directory, 'other-ca.crt');
  writeFileSync(otherCa, createCa('Other', Date.now()).cert);
  const client = `import { connect } from '${moduleUrl('client/src/index.js')}'; await connect().get('absent');`;
  for (const environment of [insecure, { ...insecure, KVORUM_CA: otherCa }]) {
    const rejected = run(['--eval', client], environment);
    expect([rejected.status, rejected.stderr]).toEqual([1, expect.stringContaining('not trusted')]);
  }
});

it('a cluster with TLS serves /v1/explain on every worker and reports HTTPS worker URLs', async () => {
  for (const worker of [0, 1, 2])
    await until('the view of the primary', async () => {
      const seen = (await (await request(worker, '/v1/explain/greeting')).json()) as Record<string, unknown>;
      return seen.reportedBy === seen.primary;
    });
  const { workers } = await cluster.status();
  expect(workers.map((worker) => worker.url)).toEqual([0, 1, 2].map(url));
});

it('a worker reports an invalid TLS certificate update in the status and metrics until it is corrected', async () => {
  const keyFile = path.join(cluster.directory, 'tls/tls.key');
  const key = readFileSync(keyFile);
  const reported = async () =>
    (await cluster.status()).rejectedConfiguration?.find(({ worker }) => worker === 'worker-1');
  const metrics = async () => (await request(0, '/metrics')).text();
  writeFileSync(keyFile, createCa('Other', Date.now()).key);
  expect(await until('the report', reported)).toEqual({ worker: 'worker-1', kind: 'certificate' });
  expect(await metrics()).toContain('kvorum_configuration_rejected{kind="certificate"} 1');
  writeFileSync(keyFile, key);
  await until('the report to clear', async () => (await reported()) === undefined);
  expect(await metrics()).toContain('kvorum_configuration_rejected{kind="certificate"} 0');
});
