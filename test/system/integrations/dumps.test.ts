/**
 * `kvorum import --format` with dumps from real etcd and Consul servers.
 *
 * @level full
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals';
import { RunningApi } from '../../integration/api/running-api.js';
import { itWith } from '../../support/conditional-tests.js';
import { kvorum } from '../cli/command.js';
import { freePorts } from '../harness/free-ports.js';
import { until } from '../../support/until.js';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-dumps-'));
const api = new RunningApi();
const servers: ChildProcess[] = [];
beforeAll(() => api.start());
beforeEach(() => api.store.rows.clear());
afterAll(async () => {
  for (const server of servers) server.kill('SIGKILL');
  await api.stop();
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});

const values: Record<string, Buffer> = {
  'config/text': Buffer.from('héllo\n'),
  'config/"é" {a}[b]\\ %&+': Buffer.from('escaped'),
  binary: Buffer.from(Array.from({ length: 200_000 }, (_, index) => index % 256)),
  empty: Buffer.alloc(0),
};
const run = promisify(execFile);

function importDump(input: string, ...args: string[]) {
  return kvorum(['import', '-', ...args], { input, environment: { KVORUM_URL: api.url('') } });
}

function storedValues(): Record<string, Buffer> {
  const rows = [...api.store.rows].map(
    ([key, { value }]) => [Buffer.from(key, 'latin1').toString(), Buffer.from(value)] as const,
  );
  return Object.fromEntries(rows);
}

/** Sends a request, and retries it until the server has started. */
function send(method: string, url: string, body: string | Buffer): Promise<boolean> {
  const attempt = () =>
    fetch(url, { method, body }).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    );
  return until(() => `a response from ${url}`, attempt);
}

itWith('etcd', 'etcdctl')('imports an etcd dump, and reports leases and invalid keys', async () => {
  const port = await freePorts(2);
  const url = `http://127.0.0.1:${port}`;
  const urls = ['--listen-client-urls', url, '--advertise-client-urls', url];
  const peer = ['--listen-peer-urls', `http://127.0.0.1:${port + 1}`];
  servers.push(spawn('etcd', [...urls, ...peer], { cwd: directory, stdio: 'ignore' }));
  const put = (key: Buffer, value: Buffer, lease = '0') => {
    const body = { key: key.toString('base64'), value: value.toString('base64'), lease };
    return send('POST', `${url}/v3/kv/put`, JSON.stringify(body));
  };
  for (const [key, value] of Object.entries(values)) await put(Buffer.from(key), value);
  const lease = String(0x7fffffffffffff01n);
  await send('POST', `${url}/v3/lease/grant`, JSON.stringify({ ID: lease, TTL: 600 }));
  await put(Buffer.from('leased'), Buffer.from('1'), lease);
  await put(Buffer.from([0x61, 0xff]), Buffer.from('1'));
  const { stdout: dump } = await run('etcdctl', ['--endpoints', url, 'get', '--prefix', '', '-w', 'json']);

  expect((await importDump(dump)).stderr).toContain('add --format etcd');
  const rejected = await importDump(dump, '--format=etcd');
  expect(rejected.code).toBe(1);
  expect(rejected.stderr).toContain('0x61ff cannot be imported');
  expect(rejected.stderr).toContain('"leased" has the lease 7fffffffffffff01');
  const preview = await importDump(dump, '--format=etcd', '--skip-invalid', '--skip-leased', '--dry-run');
  expect(preview.stderr).toContain('would create 4 keys');
  expect(storedValues()).toEqual({});
  expect((await importDump(dump, '--format=etcd', '--skip-invalid')).code).toBe(0);
  expect(storedValues()).toEqual({ ...values, leased: Buffer.from('1') });
});

itWith('consul')('imports a Consul export, and reports flags and invalid keys', async () => {
  const port = await freePorts(3);
  const disabled = { dns: -1, grpc: -1, serf_wan: -1 };
  const ports = { http: port, server: port + 1, serf_lan: port + 2, ...disabled };
  const config = path.join(directory, 'consul.json');
  writeFileSync(config, JSON.stringify({ ports, disable_update_check: true }));
  servers.push(spawn('consul', ['agent', '-dev', '-config-file', config], { stdio: 'ignore' }));
  const url = `http://127.0.0.1:${port}`;
  for (const [key, value] of Object.entries(values))
    await send('PUT', `${url}/v1/kv/${encodeURIComponent(key)}`, value);
  await send('PUT', `${url}/v1/kv/flagged?flags=18446744073709551615`, '1');
  await send('PUT', `${url}/v1/kv/a%ff`, '1');
  const { stdout: dump } = await run('consul', ['kv', 'export', '-http-addr', url]);

  expect((await importDump(dump)).stderr).toContain('add --format consul');
  const { code, stderr } = await importDump(dump, '--format=consul', '--skip-invalid');
  expect(stderr).toContain('"a\ufffd" cannot be imported');
  expect(stderr).toContain('"flagged" has the flags 18446744073709551615');
  expect(code).toBe(0);
  expect(storedValues()).toEqual({ ...values, flagged: Buffer.from('1') });
});

it('stores nothing of a large dump that is truncated, and all of it otherwise', async () => {
  const value = Buffer.alloc(1_000).toString('base64');
  const dump = JSON.stringify(Array.from({ length: 3_000 }, (_, index) => ({ key: `k${index}`, value })));
  const truncated = await importDump(dump.slice(0, -1), '--format=consul');
  expect([truncated.code, api.store.rows.size]).toEqual([1, 0]);
  expect(truncated.stderr).toContain('truncated');
  expect([(await importDump(dump, '--format=consul')).code, api.store.rows.size]).toEqual([0, 3_000]);
});
