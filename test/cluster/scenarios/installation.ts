/**
 * Scenarios for installation, the documented quick start commands, and reinstallation with existing volumes.
 */
import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { helm, pause, run, waitFor } from '../commands.js';
import type { Kubernetes } from '../kubernetes.js';
import { newRow, type Row, type Trial } from '../trial.js';

const installTimeoutMs = 180_000;
const installTargetMs = 90_000;
/**
 * Time allowed for Kubernetes to garbage-collect a release. A worker exits within its 30 s grace period, but
 * after an API server outage a pod can remain listed for more than 90 s.
 */
const clearingTimeoutMs = 240_000;
const guides = ['README.md', 'docs/tutorials/kubernetes-quickstart.md'];

/** Runs a scenario without the load generator, and records its result as a row of the table. */
export async function recordScenario(
  trial: Trial,
  scenario: string,
  promise: string,
  act: (row: Row) => Promise<void>,
): Promise<void> {
  trial.log(`${scenario} …`);
  const row = newRow(scenario, promise);
  trial.rows.push(row);
  try {
    await act(row);
  } catch (error) {
    row.problems.push(error instanceof Error ? error.message : String(error));
  }
  await trial.printRow(row);
}

/** Installs the release with which most scenarios start. */
export function install(trial: Trial): Promise<void> {
  return recordScenario(trial, 'install', `≤ ${installTargetMs / 1_000} s`, async (row) => {
    const startedAt = performance.now();
    await trial.helmUpgrade(['--wait', '--timeout', '3m']);
    const returnedAfterMs = performance.now() - startedAt;
    await trial.kubernetes.waitUntilReplicated(installTimeoutMs);
    const elapsedMs = performance.now() - startedAt;
    const available = await trial.kubernetes.condition('Available');
    if (available?.status !== 'True') row.problems.push('fully replicated but not Available');
    await checkSpread(trial, row);
    row.replicatedAfterS = Math.round(elapsedMs / 100) / 10;
    row.isPromiseKept = elapsedMs <= installTargetMs;
    row.remarks.push(`helm returned after ${Math.round(returnedAfterMs / 100) / 10} s`);
  });
}

/** Checks that workers are spread evenly, so that a node failure affects as few of them as possible. */
async function checkSpread({ kubernetes }: Trial, row: Row): Promise<void> {
  const nodes = await kubernetes.nodeNames();
  const homes = (await kubernetes.pods('worker')).map(({ spec }) => spec.nodeName ?? '');
  const counts = nodes.map((node) => homes.filter((home) => home === node).length);
  const summary = `workers by node: ${counts.join(', ')}`;
  if (Math.max(...counts) > Math.ceil(homes.length / nodes.length)) row.problems.push(summary);
  else row.remarks.push(summary);
}

export function helmTest(trial: Trial, program: string): Promise<void> {
  return recordScenario(trial, 'helm test', '', async () => {
    const { namespace, release } = trial.kubernetes;
    await run(program, ['test', release, '--logs', '--namespace', namespace, '--timeout', '100s']);
  });
}

/** Runs the documentation's curl commands for `localhost:8080` through a port-forward. */
export function pastedCommands(trial: Trial): Promise<void> {
  return recordScenario(trial, 'port-forward and curl', '', async (row) => {
    const { namespace, release } = trial.kubernetes;
    const port = '18080';
    const forward = spawn(
      'kubectl',
      ['-n', namespace, 'port-forward', `statefulset/${release}-worker`, `${port}:8081`],
      {
        stdio: 'ignore',
      },
    );
    try {
      await waitFor('the port-forward', 20_000, async () => {
        return (await fetch(`http://localhost:${port}/readyz`)).ok ? true : undefined;
      });
      for (const guide of guides) {
        const lines = (await readFile(guide, 'utf8'))
          .split('\n')
          .filter((line) => line.startsWith('curl ') && line.includes('localhost:8080'));
        if (lines.length < 2) throw new Error(`${guide} has no curl lines to paste`);
        for (const line of lines) {
          const command = line.replaceAll('localhost:8080', `localhost:${port}`);
          await run('bash', ['-c', command.replace('curl ', 'curl -sSf ')]);
        }
        row.remarks.push(`${lines.length} lines of ${guide}`);
      }
      const greeting = await (await fetch(`http://localhost:${port}/v1/kv/greeting`)).text();
      if (greeting !== 'hello') row.problems.push(`the greeting is '${greeting}'`);
    } finally {
      forward.kill();
    }
  });
}

export function reinstall(trial: Trial): Promise<void> {
  return recordScenario(trial, 'uninstall, reinstall', 'all data', async (row) => {
    const { kubernetes } = trial;
    const { namespace, release } = kubernetes;
    const stored = await throughService(trial, 'PUT', 200);
    await helm(['uninstall', release, '--namespace', namespace, '--wait', '--timeout', '2m']);
    const uninstalledAt = performance.now();
    await waitForUninstall(kubernetes);
    row.remarks.push(
      `all objects deleted ${Math.round((performance.now() - uninstalledAt) / 1_000)} s after helm returned`,
    );
    const claims = await kubernetes.kubectl(['get', 'pvc', '--output=name']);
    if (claims.trim() === '') row.problems.push('the volumes are gone');
    await pause(2_000);
    const startedAt = performance.now();
    await trial.helmUpgrade(['--wait', '--timeout', '3m']);
    await kubernetes.waitUntilReplicated(installTimeoutMs);
    row.replicatedAfterS = Math.round((performance.now() - startedAt) / 100) / 10;
    const found = await throughService(trial, 'GET', 200);
    if (stored !== found) row.problems.push(`stored ${stored}, but found ${found}`);
  });
}

/** Resolves when only the volumes, the CA and the pod of `helm test` remain. */
export async function waitForUninstall(kubernetes: Kubernetes): Promise<void> {
  const kinds =
    'all,configmaps,leases,poddisruptionbudgets,serviceaccounts,roles,rolebindings,kvorumclusters';
  const retained = [`configmap/${kubernetes.release}-ca`, `pod/${kubernetes.release}-test`];
  await waitFor('only the volumes and the CA to remain', clearingTimeoutMs, async () => {
    const selector = `--selector=app.kubernetes.io/instance=${kubernetes.release}`;
    const left = await kubernetes.kubectl(['get', kinds, selector, '--output=name']);
    const names = left.split('\n').filter((name) => name !== '' && !retained.includes(name));
    if (names.length === 0) return true;
    throw new Error(names.join(', '));
  });
}

/**
 * Writes or reads `count` keys from a pod and returns their values as text. Requests are retried, because a
 * new Service takes a moment to become routable and only the data matters here.
 */
async function throughService(trial: Trial, method: 'PUT' | 'GET', count: number): Promise<string> {
  const { host, port } = await trial.serviceTarget();
  const program = `
    const values = [];
    for (let i = 0; i < ${count}; i += 1) {
      const url = 'http://${host}:${port}/v1/kv/kept/' + i;
      const options = '${method}' === 'PUT' ? { method: 'PUT', body: 'kept-' + i } : {};
      for (let tries = 0; ; tries += 1) {
        const { ok, text } = await fetch(url, options).then(
          async (response) => ({ ok: response.ok, text: response.status + ' ' + (await response.text()) }),
          (error) => ({ ok: false, text: String(error.cause ?? error) }),
        );
        if (ok) { values.push('${method}' === 'PUT' ? options.body : text.slice(4)); break; }
        if (tries > 40) throw new Error(text);
        await new Promise((resolve) => setTimeout(resolve, 500));
      }
    }
    console.log(values.length + ' values, ' + values.join());`;
  await trial.loadNode();
  return trial.kubernetes.kubectl(['exec', 'load', '--', 'node', '--input-type=module', '--eval', program]);
}
