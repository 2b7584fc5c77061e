/**
 * Scenario: a pod in another namespace sends requests without permissions, with permissions, and after they
 * are revoked.
 */
import { readFile } from 'node:fs/promises';
import { Kubernetes } from '../kubernetes.js';
import type { Row, Trial } from '../trial.js';
import { recordScenario } from './installation.js';

const externalClientFile = 'test/support/external-client.mjs';
const tokenDirectory = '/var/run/kvorum';
const accessName = 'visitor';
const outWithinMs = 2_000;
/** Allowance for the overhead of the two kubectl calls that the measurement includes. */
const commandMs = 1_000;
/** Shell command that waits in the client's pod until its watch is open. */
const waitForWatch = 'until [ -e /tmp/watching ]; do sleep 0.1; done';

interface Answer {
  status: number;
  detail: string;
}

export function accessControl(trial: Trial): Promise<void> {
  return recordScenario(
    trial,
    'permissions of a pod',
    `revoked within ${outWithinMs / 1_000} s`,
    async (row) => {
      const { kubernetes, installation } = trial;
      const elsewhere = new Kubernetes(`${kubernetes.namespace}-visitor`, kubernetes.release);
      const { namespace } = elsewhere;
      await trial.helmUpgrade(['--set', 'cluster.clients.auth=enforce']);
      await elsewhere.kubectl(['apply', '--filename=-'], {
        input: externalClientPod(namespace, installation.image),
      });
      await elsewhere.kubectl(['wait', 'pod/visitor', '--for=condition=Ready', '--timeout=60s']);
      await visit(row, kubernetes, elsewhere);
    },
  );
}

async function visit(row: Row, kubernetes: Kubernetes, elsewhere: Kubernetes): Promise<void> {
  const input = await readFile(externalClientFile, 'utf8');
  const url = `http://${kubernetes.release}.${kubernetes.namespace}`;
  const runExternalClient = async (...task: string[]): Promise<unknown> => {
    const command = ['node', '--input-type=module', '-', url, `${tokenDirectory}/token`, ...task];
    return JSON.parse(await elsewhere.kubectl(['exec', '--stdin', 'visitor', '--', ...command], { input }));
  };
  const expectAnswer = (what: string, { status, detail }: Answer, desired: number, args: string) => {
    if (status !== desired || !detail.includes(args)) row.problems.push(`${what}: ${status} ${detail}`);
  };
  await runExternalClient('until', '4');
  const [anonymous, known] = (await runExternalClient('write')) as [Answer, Answer];
  expectAnswer('without a token', anonymous, 401, 'serviceAccountToken');
  expectAnswer('with a token', known, 403, 'may not write "visitor/1"');
  await kubernetes.kubectl(['apply', '--filename=-'], { input: accessFor(kubernetes, elsewhere.namespace) });
  await runExternalClient('until', '2');
  const out = runExternalClient('watch') as Promise<Answer & { watching: number }>;
  await elsewhere.kubectl(['exec', 'visitor', '--', 'timeout', '60', 'sh', '-c', waitForWatch]);
  const deletedAt = performance.now();
  await kubernetes.kubectl(['delete', 'kvorumaccess', accessName, '--wait=false']);
  const { watching, ...rejected } = await out;
  const elapsedMs = performance.now() - deletedAt;
  if (watching !== 200) row.problems.push(`the watch started with ${watching}`);
  expectAnswer('after its permission was revoked', rejected, 403, 'may not write');
  row.isPromiseKept = elapsedMs <= outWithinMs + commandMs;
  row.remarks.push(`revoked after ${Math.round(elapsedMs)} ms, including kubectl latency`);
}

function accessFor({ release }: Kubernetes, namespace: string): string {
  return JSON.stringify({
    apiVersion: 'kvorum.dev/v1alpha1',
    kind: 'KvorumAccess',
    metadata: { name: accessName },
    spec: {
      cluster: release,
      subjects: [{ serviceAccount: { namespace, name: 'default' } }],
      rules: [{ keys: ['visitor/*'], verbs: ['read', 'write'] }],
    },
  });
}

function externalClientPod(namespace: string, image: string): string {
  const serviceAccountToken = { audience: 'kvorum', expirationSeconds: 600, path: 'token' };
  const spec = {
    containers: [
      {
        name: 'main',
        image,
        command: ['node', '-e', 'setInterval(() => 0, 1e6)'],
        volumeMounts: [{ name: 'token', mountPath: tokenDirectory }],
      },
    ],
    volumes: [{ name: 'token', projected: { sources: [{ serviceAccountToken }] } }],
  };
  const items = [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'visitor', namespace }, spec },
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}
