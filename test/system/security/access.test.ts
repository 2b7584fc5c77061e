/**
 * End-to-end tests of `npm start -- --access-policy-file FILE`: token authentication, and changed, invalid or deleted
 * policy files.
 *
 * @level full
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import { kvorum } from '../cli/command.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(600_000);
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-access-'));
const file = path.join(directory, 'access.yaml');
const dist = path.resolve(import.meta.dirname, '../../..');
const [admin, shop] = [generateToken(), generateToken()];
const bearer = (token: string) => ({ Authorization: `Bearer ${token}` });
let cluster: ProcessCluster;

function grant(name: string, token: string, keys: string): string {
  return [
    '---\napiVersion: kvorum.dev/v1alpha1\nkind: KvorumAccess',
    `metadata: {name: ${name}}\nspec:\n  subjects: [{tokenSha256: '${hashToken(token)}'}]`,
    `  rules: [{keys: ['${keys}'], verbs: [read, write, delete, view]}]\n`,
  ].join('\n');
}

const whole = grant('admin', admin, '*') + grant('shop', shop, 'shop/*');

beforeAll(async () => {
  writeFileSync(file, whole);
  cluster = await ProcessCluster.start([...longTimeouts, '--workers', '3', '--access-policy-file', file]);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});

const request = (worker: number, target: string, token: string | null, init: RequestInit = {}) =>
  fetch(cluster.workerUrl(worker) + target, { ...init, headers: token === null ? {} : bearer(token) });

/** Returns a condition that is met once every worker responds to a read with this status. */
const allAnswer = (token: string, desired: number) => async () => {
  const responses = await Promise.all([0, 1, 2].map((worker) => request(worker, '/v1/kv/shop%2F1', token)));
  return responses.every(({ status }) => status === desired) || undefined;
};

async function command(token: string, ...args: string[]) {
  const environment = { KVORUM_TOKEN: token, KVORUM_URL: cluster.workerUrl(0) };
  const { code, stdout, stderr } = await kvorum(args, { environment });
  return { status: code, stdout: stdout.toString(), stderr };
}

it('every worker authenticates a token and limits it to its permitted keys', async () => {
  const put = { method: 'PUT', body: 'x' };
  expect((await request(0, '/v1/kv/shop%2F1', null, put)).status).toBe(401);
  expect((await request(0, '/v1/kv/shopping', shop, put)).status).toBe(403);
  expect((await request(0, '/v1/kv/shop%2F1', shop, put)).status).toBe(201);
  for (const worker of [0, 1, 2]) expect((await request(worker, '/v1/kv/shop%2F1', shop)).status).toBe(200);
  // Requests between workers, and from the controller to workers, use internal credentials.
  for (const worker of [0, 1, 2])
    await until('the view of the primary', async () => {
      const reply = await request(worker, '/v1/explain/shop%2F1', shop);
      const { reportedBy, primary } = (await reply.json()) as Record<string, unknown>;
      return reportedBy === primary;
    });
  expect((await fetch(`${cluster.controller}/v1/status`)).status).toBe(200);
});

it('the CLI authenticates with a token, and can generate tokens', async () => {
  expect(await command(shop, 'get', 'shop/1')).toMatchObject({ status: 0, stdout: 'x' });
  expect((await command(shop, 'get', 'other')).status).toBe(4);
  expect((await command('', 'get', 'shop/1')).status).toBe(4);
  expect((await command(shop, 'whoami')).stdout).toMatch(
    /^shop via the token .*\n {2}read, write, delete, view: shop/,
  );
  const [token = '', line] = (await command('', 'token', 'new')).stdout.split('\n');
  expect(line).toBe(`tokenSha256: '${hashToken(token)}'`);
});

it('a backup can be started only with a token that may read all keys', async () => {
  const backup = (token: string) =>
    command(token, 'backup', '--to', path.join(directory, 'backup'), '--controller', cluster.controller);
  expect([(await backup('')).status, (await backup(shop)).status]).toEqual([4, 4]);
  expect(await (await fetch(`${cluster.controller}/v1/backups`)).json()).toMatchObject({ recent: [] });
  expect((await request(0, '/v1/kv/canary-key', admin, { method: 'PUT', body: 'canary' })).status).toBe(201);
  expect(await backup(admin)).toMatchObject({ status: 0 });
  const views = ['/v1/status', '/v1/restart-safety', '/v1/ring', '/v1/backups', '/metrics'];
  for (const url of [...views.map((view) => cluster.controller + view), `${cluster.workerUrl(0)}/metrics`])
    // The server may have closed an idle connection while the command was running.
    expect(await until(url, async () => (await fetch(url)).text())).not.toContain('canary');
});

it('the CLI refuses to send a token to a remote controller over HTTP when the cluster uses HTTPS', async () => {
  const remote = ['--endpoint', 'https://kv.example:7401', '--controller', 'http://kv.example:7400'];
  expect(await command(admin, 'backup', ...remote)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('without TLS') as unknown,
  });
});

it('a worker keeps the previous access policy when the policy file is invalid, and closes a watch on revocation', async () => {
  const watching = await request(1, '/v1/watch?prefix=shop/', shop);
  expect(watching.status).toBe(200);
  writeFileSync(file, `${grant('admin', admin, '*')}---\nkind: [`);
  await until('a word of the damage', () => {
    const log = readFileSync(path.join(cluster.directory, 'logs/worker-1.log'), 'utf8');
    return log.includes('access policy rejected');
  });
  expect((await request(0, '/v1/kv/shop%2F1', shop)).status).toBe(200);
  writeFileSync(file, grant('admin', admin, '*'));
  expect(await watching.text()).toContain('event: synced');
  await until('the right to be gone everywhere', allAnswer(shop, 401));
});

it('a rejected access policy is reported in the status and the metrics until it is corrected', async () => {
  const reported = async (kinds: string[]) => {
    const { rejectedConfiguration = [] } = await cluster.status();
    return rejectedConfiguration.map(({ kind }) => kind).join() === kinds.join() || undefined;
  };
  const ownView = async () => (await request(0, '/v1/status', admin)).json();
  const metrics = async () => (await request(0, '/metrics', null)).text();
  writeFileSync(file, whole);
  await until('the original policy', allAnswer(shop, 200));
  await until('earlier reports to clear', () => reported([]));
  writeFileSync(file, whole.replace(/view\]\}\]\n$/, 'peek]}]\n'));
  await until('three reports', () => reported(['access_policy', 'access_policy', 'access_policy']));
  expect(JSON.stringify(await cluster.status())).not.toContain('peek');
  expect(await ownView()).toMatchObject({
    rejectedConfiguration: [
      { worker: 'worker-1', kind: 'access_policy', reason: expect.stringContaining('peek') },
    ],
  });
  expect(await metrics()).toContain('kvorum_configuration_rejected{kind="access_policy"} 1');
  expect((await command(admin, 'status')).stdout).toMatch(/access policy rejected by worker-1: .*peek/);
  expect((await command(admin, 'status', '--controller', cluster.controller)).stdout).toContain(
    'access policy rejected by worker-1, worker-2, worker-3\n',
  );
  await until('the warning of the launcher', () =>
    cluster.output.includes('Warning: access policy rejected'),
  );
  writeFileSync(file, whole);
  await until('the reports to clear', () => reported([]));
  expect(await ownView()).not.toHaveProperty('rejectedConfiguration');
  expect(await metrics()).toContain('kvorum_configuration_rejected{kind="access_policy"} 0');
});

it('all tokens are rejected while the access policy file is missing', async () => {
  rmSync(file);
  await until('the revocation', allAnswer(admin, 401));
  expect((await request(0, '/v1/kv/shop%2F1', shop)).status).toBe(401);
  writeFileSync(file, whole);
  await until('the token to work again', allAnswer(admin, 200));
});

it('a worker that starts with an invalid access policy file rejects all requests', async () => {
  writeFileSync(file, 'kind: [');
  process.kill(await cluster.pidOf('worker-1'), 'SIGKILL');
  await until('the worker to be back', async () => {
    const { status } = await fetch(`${cluster.workerUrl(0)}/livez`);
    return status === 200;
  });
  expect((await fetch(`${cluster.workerUrl(0)}/readyz`)).status).toBe(503);
  const rejected = await request(0, '/v1/kv/shop%2F1', admin);
  expect(await rejected.json()).toMatchObject({ status: 503, code: 'policy-not-loaded' });
  expect((await request(1, '/v1/kv/shop%2F1', admin)).status).toBe(200);
  writeFileSync(file, whole);
  await until('the worker to let people in', async () => {
    return (await request(0, '/v1/kv/shop%2F1', admin)).status === 200;
  });
  expect((await fetch(`${cluster.workerUrl(0)}/readyz`)).status).toBe(200);
});

it('the launcher refuses to start with an invalid or missing access policy file', () => {
  const damaged = path.join(directory, 'damaged.yaml');
  writeFileSync(damaged, whole.replace('rules:', 'rights:'));
  for (const [given, reason] of [
    [damaged, 'Unrecognized key: "rights"'],
    [path.join(directory, 'none.yaml'), 'cannot be read'],
  ] as const) {
    const options = ['--access-policy-file', given, '--data-dir', path.join(directory, 'data')];
    const ended = spawnSync(process.execPath, [path.join(dist, 'cli/local/main.js'), ...options], {
      encoding: 'utf8',
    });
    expect([ended.status, ended.stderr]).toEqual([2, expect.stringContaining(reason)]);
  }
});
