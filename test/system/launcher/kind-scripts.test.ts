/**
 * Runs `kind:up`, `kind:demo` and `kind:down` against stubs of kind, kubectl, Helm and the container engine.
 *
 * @level full
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { repositoryRoot } from '../../support/code-blocks.js';
import { clusterObject, deploymentObject, podObject, workerPods } from '../../support/kind-objects.js';

/** Maps a command prefix to its output, or to an error. The first match applies; other commands succeed silently. */
type Responses = Record<string, string | Error>;

const list = (...items: object[]) => JSON.stringify({ items });
const releaseObjects = 'kubectl get kvorumclusters,deployments,pods';
const monitoringObjects = 'kubectl get deployments,pods';
const existingCluster = { 'kind get clusters': 'other\nkvorum\n', 'kind get nodes': 'node-1\nnode-2\n' };
const notInstalled = new Error('not found');

/** Stands in for Grafana and Prometheus at their mapped ports. */
const server = createServer((_, response) => response.end());
let port = 0;
let home = '';

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  ({ port } = server.address() as AddressInfo);
});
afterAll(() => void server.close());
beforeEach(() => void (home = mkdtempSync(path.join(tmpdir(), 'kvorum-kind-'))));
afterEach(() => rmSync(home, { recursive: true }));

function writeStubs(directory: string, overrides: Responses): void {
  const defaults: Responses = {
    docker: notInstalled,
    'podman -v': 'podman version 5.2.0',
    'podman port': `127.0.0.1:${port}\n`,
    'helm version': 'v3.16.0+g1',
    'kubectl get nodes': list({ metadata: {}, status: { conditions: [{ type: 'Ready', status: 'True' }] } }),
    [releaseObjects]: list(clusterObject(), ...workerPods(3)),
    [monitoringObjects]: list(deploymentObject('grafana'), deploymentObject('prometheus')),
  };
  const cases = [...Object.entries(overrides), ...Object.entries(defaults)].map(([prefix, response]) =>
    typeof response === 'string'
      ? `'${prefix}'*) printf %s '${response}' ;;`
      : `'${prefix}'*) echo '${response.message}' >&2; exit 1 ;;`,
  );
  mkdirSync(directory);
  for (const name of ['kind', 'kubectl', 'helm', 'docker', 'podman']) {
    const script = [
      '#!/bin/sh',
      `echo "${name} $*" >>"$HOME/calls"`,
      `case "${name} $*" in`,
      ...cases,
      'esac',
    ];
    writeFileSync(path.join(directory, name), script.join('\n'), { mode: 0o755 });
  }
}

async function run(command: string, responses: Responses = {}, stubDirectory = 'stubs') {
  const [script = '', ...options] = command.split(' ');
  const PATH = path.join(home, stubDirectory);
  writeStubs(PATH, responses);
  const file = path.join(repositoryRoot, `tools/scripts/kind-${script}.mjs`);
  const result = await new Promise<{ failed: boolean; stdout: string; stderr: string }>((resolve) => {
    execFile(process.execPath, [file, ...options], { env: { PATH, HOME: home } }, (error, stdout, stderr) =>
      resolve({ failed: error !== null, stdout, stderr }),
    );
  });
  const log = path.join(home, 'calls');
  return { ...result, calls: existsSync(log) ? readFileSync(log, 'utf8') : '' };
}

describe('kind:up', () => {
  it.each(['podman', 'docker'])(
    'installs the image that %s has built, and prints the URLs',
    async (engine) => {
      const docker = { 'docker -v': 'Docker version 27', 'docker port': `127.0.0.1:${port}`, docker: '' };
      const { failed, stdout, calls } = await run('up', engine === 'docker' ? docker : {});
      expect(failed).toBe(false);
      expect(calls.includes(' --load .')).toBe(engine === 'docker');
      const tag = new RegExp(`${engine} build --tag localhost/kvorum:(\\S+)`).exec(calls)?.[1] ?? 'no build';
      expect(calls).toContain(
        `--set image.repository=localhost/kvorum --set image.tag=${tag} --set image.digest= `,
      );
      expect(calls).toMatch(
        /kind create [^]*manifests\/monitoring[^]*kind-node-ports[^]* build [^]*kind load[^]*helm upgrade/,
      );
      expect(calls.match(/^(kubectl (?!version)|helm upgrade)(?!.*context kind-kvorum).*/gm)).toBeNull();
      expect(calls).toMatch(/ save .* localhost\/kvorum:\S+ docker.io\/library\/kvorum:\d/);
      expect(stdout).toContain(`Grafana: http://127.0.0.1:${port}/`);
      expect(stdout).toContain(`Prometheus: http://127.0.0.1:${port}/`);
    },
  );

  it('lists all missing prerequisites before it changes anything', async () => {
    const { failed, stderr, calls } = await run('up', {
      kind: notInstalled,
      'helm version': 'v3.9.0',
      'podman info': new Error('cannot connect to the socket'),
    });
    expect(failed).toBe(true);
    expect(stderr).toMatch(
      /kind is not installed[^]*Helm 3.14[^]*podman is not running[^]*cannot connect to the socket/,
    );
    expect(calls).not.toMatch(/create|build|apply/);
  });

  it('starts an existing cluster and keeps its Helm values and its scale', async () => {
    const { failed, calls } = await run('up', {
      ...existingCluster,
      'kubectl get crd': 'kvorumclusters.kvorum.dev',
      'kubectl get kvorumclusters ': list(clusterObject({ workers: 5 })),
    });
    expect(failed).toBe(false);
    expect(calls).toContain('podman start node-1 node-2');
    expect(calls).not.toContain('kind create');
    expect(calls).toMatch(/helm upgrade .*--reset-then-reuse-values .*--set cluster.workers=5 /);
  });

  it('prints port-forward commands for a cluster without port mappings', async () => {
    const { failed, stdout, calls } = await run('up', {
      ...existingCluster,
      'podman port': new Error('no mapping'),
    });
    expect(failed).toBe(false);
    expect(stdout).toContain('port-forward svc/grafana 3000');
    expect(stdout).not.toContain('http://');
    expect(calls).not.toContain('kind-node-ports');
  });

  it('does not print a mapped URL that does not respond', async () => {
    const { stdout } = await run('up', { 'podman port': '127.0.0.1:2' });
    expect(stdout).toContain('Grafana is running, but its mapped port does not respond');
    expect(stdout).not.toContain('http://');
  });

  it('warns without waiting if a monitoring image cannot be pulled', async () => {
    const { failed, stdout } = await run('up', {
      [monitoringObjects]: list(
        deploymentObject('grafana', { availableReplicas: 0 }),
        podObject('grafana-1', 'ErrImagePull', { 'app.kubernetes.io/name': 'grafana' }),
        deploymentObject('prometheus'),
      ),
    });
    expect(failed).toBe(false);
    expect(stdout).toContain('Warning: Grafana is not running: pod grafana-1 cannot pull the image');
    expect(stdout.match(/\w+: http:/g)).toEqual(['Prometheus: http:']);
  });

  it('omits Prometheus and Grafana with --no-monitoring', async () => {
    const { failed, stdout, calls } = await run('up --no-monitoring');
    expect(failed).toBe(false);
    expect(calls + stdout).not.toMatch(/monitoring|Grafana/);
  });

  it('prints a pod error once while it waits, and fails after the timeout', async () => {
    const { failed, stdout, stderr } = await run('up --timeout 2', {
      [releaseObjects]: list(clusterObject(), podObject('kv-worker-0', 'CrashLoopBackOff')),
    });
    expect([failed, stdout]).toEqual([true, '']);
    expect(stderr.match(/Warning: pod kv-worker-0 keeps crashing/g)).toHaveLength(1);
    expect(stderr).toMatch(/timed out[^]*kv-worker-0 keeps crashing/);
  });

  it('prints how to put the kubectl plugin on the PATH', async () => {
    const directory = /export PATH="(.*):\$PATH"/.exec((await run('up')).stdout)?.[1] ?? '';
    expect(existsSync(path.join(directory, 'kubectl-kvorum'))).toBe(true);
  });

  it('links the kubectl plugin into ~/bin if that is on the PATH', async () => {
    expect((await run('up', {}, 'bin')).stdout).not.toContain('export PATH');
    expect(existsSync(path.join(home, 'bin/kubectl-kvorum'))).toBe(true);
  });

  it.each(['--monitorng', '--timeout soon'])('rejects %s before it runs any command', async (option) => {
    const { failed, stderr, calls } = await run(`up ${option}`);
    expect([failed, calls]).toEqual([true, '']);
    expect(stderr).toContain('Usage:');
  });
});

it('kind:demo refers to kind:up if there is no cluster', async () => {
  const { failed, stderr } = await run('demo');
  expect(failed).toBe(true);
  expect(stderr).toContain('Run npm run kind:up first');
});

describe('kind:down', () => {
  it('deletes the cluster', async () => {
    expect((await run('down', existingCluster)).calls).toContain('kind delete cluster --name kvorum');
  });

  it('reports that there is no cluster', async () => {
    const { failed, stdout } = await run('down');
    expect([failed, stdout]).toEqual([false, "There is no kind cluster 'kvorum' in podman.\n"]);
  });
});
