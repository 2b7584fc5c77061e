/**
 * Scenario: a pod in another namespace sends requests without permissions, with permissions, and after they
 * are revoked.
 */
import { readFile } from 'node:fs/promises';
import { pause } from '../commands.js';
import { Kubernetes } from '../kubernetes.js';
import type { Row, Trial } from '../trial.js';
import { recorded } from './installation.js';

const visitorFile = 'test/support/external-client.mjs';
const tokenFolder = '/var/run/kvorum';
const accessName = 'visitor';
const outWithinMs = 2_000;
/** Allowance for the overhead of the two kubectl calls that the measurement includes. */
const commandMs = 1_000;
/** Time allowed for the client's watch to start. */
const watchMs = 3_000;

interface Answer {
  status: number;
  detail: string;
}

export function rights(trial: Trial): Promise<void> {
  return recorded(trial, 'permissions of a pod', `revoked within ${outWithinMs / 1_000} s`, async (row) => {
    const { kubernetes, installation } = trial;
    const elsewhere = new Kubernetes(`${kubernetes.namespace}-visitor`, kubernetes.release);
    const { namespace } = elsewhere;
    try {
      await kubernetes.kubectl([
        'patch',
        'kv',
        kubernetes.release,
        '--type=merge',
        `--patch=${mode('enforce')}`,
      ]);
      await elsewhere.kubectl(['apply', '--filename=-'], {
        input: visitorPod(namespace, installation.image),
      });
      await elsewhere.kubectl(['wait', 'pod/visitor', '--for=condition=Ready', '--timeout=60s']);
      await visit(row, kubernetes, elsewhere);
    } finally {
      await kubernetes.kubectl([
        'patch',
        'kv',
        kubernetes.release,
        '--type=merge',
        `--patch=${mode('open')}`,
      ]);
      await kubernetes.kubectl(['delete', 'kvorumaccess', accessName, '--ignore-not-found']);
      await elsewhere.kubectl(['delete', 'namespace', namespace, '--wait=false']);
    }
  });
}

function mode(auth: string): string {
  return JSON.stringify({ spec: { clients: { auth } } });
}

async function visit(row: Row, kubernetes: Kubernetes, elsewhere: Kubernetes): Promise<void> {
  const input = await readFile(visitorFile, 'utf8');
  const url = `http://${kubernetes.release}.${kubernetes.namespace}`;
  const visitor = async (...task: string[]): Promise<unknown> => {
    const command = ['node', '--input-type=module', '-', url, `${tokenFolder}/token`, ...task];
    return JSON.parse(await elsewhere.kubectl(['exec', '--stdin', 'visitor', '--', ...command], { input }));
  };
  const expectAnswer = (what: string, { status, detail }: Answer, wanted: number, words: string) => {
    if (status !== wanted || !detail.includes(words)) row.problems.push(`${what}: ${status} ${detail}`);
  };
  await visitor('until', '4');
  const [nobody, known] = (await visitor('ask')) as [Answer, Answer];
  expectAnswer('without a token', nobody, 401, 'serviceAccountToken');
  expectAnswer('with a token', known, 403, 'may not write "visitor/1"');
  await kubernetes.kubectl(['apply', '--filename=-'], { input: accessFor(kubernetes, elsewhere.namespace) });
  await visitor('until', '2');
  const out = visitor('watch') as Promise<Answer & { watching: number }>;
  await pause(watchMs);
  const deletedAt = performance.now();
  await kubernetes.kubectl(['delete', 'kvorumaccess', accessName, '--wait=false']);
  const { watching, ...refused } = await out;
  const tookMs = performance.now() - deletedAt;
  if (watching !== 200) row.problems.push(`the watch started with ${watching}`);
  expectAnswer('after its permission was revoked', refused, 403, 'may not write');
  row.isPromiseKept = tookMs <= outWithinMs + commandMs;
  row.remarks.push(`revoked after ${Math.round(tookMs)} ms, including kubectl latency`);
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

function visitorPod(namespace: string, image: string): string {
  const serviceAccountToken = { audience: 'kvorum', expirationSeconds: 600, path: 'token' };
  const spec = {
    containers: [
      {
        name: 'main',
        image,
        command: ['node', '-e', 'setInterval(() => 0, 1e6)'],
        volumeMounts: [{ name: 'token', mountPath: tokenFolder }],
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
