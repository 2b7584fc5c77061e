/**
 * Tests `kvorum --kube` and `kubectl kvorum` against a fake API server that forwards to a local worker API.
 *
 * @level full
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { connect } from '@kvorum/client';
import { findCluster, appendClusterFlags } from '../../../cli/connection/kubernetes/cluster-discovery.js';
import { podSelector } from '../../../cli/connection/kubernetes/cluster-selection.js';
import { formatLabelSelector, workerSelector } from '../../../operator/kubernetes/objects/object-names.js';
import { keyCases, runCase } from '../client/cases.js';
import { RunningApi } from '../../integration/api/running-api.js';
import { kvorum, type CommandResult, type CommandOptions } from './command.js';
import { FakeKubernetes } from './fake-kubernetes.js';
import { stopUiProcesses, openUi, startUi } from './ui-session.js';

jest.setTimeout(240_000);

let kubernetes: FakeKubernetes;
let store: RunningApi;

beforeAll(async () => {
  // Like a worker in a pod, accept only loopback host names on the loopback address.
  store = await new RunningApi({}, { allowedHosts: [] }).start();
  kubernetes = await FakeKubernetes.start(() => store.port);
  process.env.KUBECONFIG = kubernetes.kubeconfig;
});

afterAll(async () => {
  delete process.env.KUBECONFIG;
  // Stopping the worker API first closes the connections forwarded to it.
  await store.stop();
  await kubernetes.stop();
});

beforeEach(() => kubernetes.reset());

function run(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
  // The CLI must not fall back to a local cluster.
  const environment = { KVORUM_URL: 'http://127.0.0.1:1', ...options.environment };
  return kvorum(['--kube', ...args], { ...options, environment });
}

describe('the CLI with a cluster in Kubernetes', () => {
  it.each(keyCases.map((one, number) => ({ ...one, number })))('$name', async ({ number, ...one }) => {
    const { endpoints, fetch } = await findCluster({}, 10_000);
    expect(endpoints.length).toBe(3);
    await expect(runCase(one, connect(endpoints, { fetch }), number)).resolves.toBeUndefined();
  });

  it('batches concurrent calls through the port-forward', async () => {
    const { endpoints, fetch } = await findCluster({}, 10_000);
    const forward = jest.fn(fetch);
    const kv = connect(endpoints, { fetch: forward });
    const keys = Array.from({ length: 50 }, (_, at) => `batched/${at}`);
    await Promise.all(keys.map((key) => kv.put(key, key)));
    expect(await Promise.all(keys.map(async (key) => (await kv.get(key))?.value))).toEqual(keys);
    const paths = forward.mock.calls.map(([url]) => new URL(url).pathname).filter((one) => one !== '/readyz');
    expect(paths).toEqual(['/v1/kv', '/v1/multiplex', '/v1/kv', '/v1/multiplex']);
  });

  it('applies a write once if the pod dies before responding', async () => {
    const deaths: string[] = [];
    kubernetes.forwarding.isCut = (pod) => {
      if (deaths.length > 0) return false;
      deaths.push(pod);
      kubernetes.deletePod(pod);
      return true;
    };
    const before = store.store.writes.length;
    const { code, stdout, stderr } = await run(['put', 'key', 'value', '-o', 'json']);
    expect({ code, stderr }).toEqual({
      code: 0,
      stderr: expect.stringContaining('cluster kv in namespace default'),
    });
    expect(deaths.length).toBe(1);
    const names = store.store.writes.slice(before).map(({ idempotencyKey }) => idempotencyKey);
    expect(names).toEqual([names[0], names[0]]);
    const result = JSON.parse(stdout.toString()) as { version: string };
    const found = await run(['get', 'key', '-o', 'json']);
    expect(JSON.parse(found.stdout.toString())).toEqual({
      key: 'key',
      value: 'value',
      version: result.version,
    });
  });

  it('transfers a value larger than any buffer on the path', async () => {
    const large = Buffer.alloc(2 ** 20, 'kvorum');
    expect((await run(['put', 'large'], { input: large })).code).toBe(0);
    expect((await run(['get', 'large'])).stdout.equals(large)).toBe(true);
  });

  it('includes the namespace and cluster name in the follow-up command that `status` suggests', async () => {
    const { code, stdout } = await run(['status', '-n', 'two', '--cluster', 'second']);
    expect(code).toBe(0);
    expect(stdout.toString()).toContain(
      'next step:   kvorum --kube --namespace two --cluster second status\n',
    );
  });

  it('keeps serving the web UI at one address while pods are deleted', async () => {
    const fetchUi = await openUi(await startUi(['--kube']));
    expect(await (await fetchUi('/ui/')).text()).toContain('data.css');
    for (const pod of ['kv-worker-0', 'kv-worker-1']) kubernetes.deletePod(pod);
    expect((await fetchUi('/v1/keys')).status).toBe(200);
    await stopUiProcesses();
  });

  it('exits with an error code other than "key not found" if the target cluster is ambiguous or cannot be found', async () => {
    const endings = {
      'get absent': 1,
      'get key -n two': 2,
      'get key -n nothing': 3,
      'get key -n starting': 3,
      'get key --context other': 2,
      'get key --endpoint localhost:7401': 2,
    };
    for (const [line, expected] of Object.entries(endings)) {
      const { code, stdout, stderr } = await run(line.split(' '));
      expect([line, code, stdout.toString()]).toEqual([line, expected, '']);
      if (line.endsWith('-n two')) expect(stderr).toContain('first, second');
    }
    const homeless = { environment: { KUBECONFIG: '', HOME: kubernetes.directory } };
    expect(await run(['get', 'key'], homeless)).toMatchObject({ code: 2 });
    const near = await kvorum(['rm', 'key', '--namespace', 'default']);
    expect(near).toMatchObject({ code: 2, stderr: expect.stringContaining('--kube') });
  });

  it('exits with 4 if port-forwarding is forbidden, and with 3 if the cluster is unreachable', async () => {
    const { forwarding, directory, kubeconfig } = kubernetes;
    forwarding.refusal = 403;
    expect(await run(['put', 'key', 'value'])).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('pods/portforward'),
    });
    forwarding.refusal = 500;
    expect((await run(['get', 'key', '--timeout', '3s'])).code).toBe(3);
    const nowhere = path.join(directory, 'nowhere');
    writeFileSync(nowhere, readFileSync(kubeconfig, 'utf8').replace(/127\.0\.0\.1:\d+/, '127.0.0.1:1'));
    expect((await run(['get', 'key'], { environment: { KUBECONFIG: nowhere } })).code).toBe(3);
  });
});

describe('the command line', () => {
  it('selects workers by the labels that the operator sets', () => {
    expect(podSelector('kv').split(',').sort()).toEqual(
      formatLabelSelector(workerSelector('kv')).split(',').sort(),
    );
  });

  it('suggests follow-up commands that address the same cluster', () => {
    const options = { context: 'there', cluster: 'kv' };
    expect(appendClusterFlags(options, 'kvorum status')).toBe(
      'kvorum --kube --context there --cluster kv status',
    );
    expect(appendClusterFlags(options, 'kubectl describe pod x')).toBe(
      'kubectl --context there describe pod x',
    );
    expect(appendClusterFlags(options, 'df -h')).toBe('df -h');
  });

  it('provides shell completion for kubectl', async () => {
    const fitting = async (...typed: string[]) =>
      (await kvorum(['__complete', '--', ...typed])).stdout.toString();
    expect(await fitting('g')).toBe('get\n:4\n');
    expect(await fitting('-n', 'two', 'put', '--if-')).toBe('--if-absent\n--if-match\n:4\n');
  });
});
