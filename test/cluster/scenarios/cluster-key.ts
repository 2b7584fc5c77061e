/**
 * Scenarios for peer authentication: pods without the cluster key are rejected, and key rotation fails no
 * request.
 */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { pause, waitFor } from '../commands.js';
import { Kubernetes, type PodView } from '../kubernetes.js';
import type { Trial } from '../trial.js';

const attackerFile = 'test/support/peer-attacker.mjs';
const peerPort = 7_400;
/**
 * Time allowed for kubelets to propagate a changed Secret to the pods, and for every process to reload it.
 */
const keySpreadMs = 120_000;

function restartsOf(pods: readonly PodView[]): string {
  return pods
    .map(({ metadata, status }) => `${metadata.uid}/${status.containerStatuses?.[0]?.restartCount ?? 0}`)
    .join();
}

/** Sends known attacks to the peer ports from an unprivileged pod in another namespace. */
export function unauthenticatedPeers(trial: Trial): Promise<void> {
  return trial.underLoad('unauthenticated peers in another namespace', { failsNothing: true }, async () => {
    const { kubernetes } = trial;
    const elsewhere = new Kubernetes(`${kubernetes.namespace}-stranger`, kubernetes.release);
    const before = await kubernetes.pods('worker');
    const faultAt = performance.now();
    const summary = await visit(trial, elsewhere, before);
    const after = await kubernetes.pods('worker');
    const problems =
      summary.receivedBytes === 0 ? [] : [`unauthenticated peers received ${summary.receivedBytes} bytes`];
    if (restartsOf(after) !== restartsOf(before)) problems.push('workers were restarted');
    return {
      faultAt,
      problems,
      remarks: [`${summary.attempts} attacks, ${summary.receivedBytes} bytes received`],
    };
  });
}

async function visit(
  { kubernetes, installation }: Trial,
  elsewhere: Kubernetes,
  workers: readonly PodView[],
): Promise<{ attempts: number; receivedBytes: number }> {
  const { namespace } = elsewhere;
  const container = {
    name: 'main',
    image: installation.image,
    command: ['node', '-e', 'setInterval(() => 0, 1e6)'],
  };
  const items = [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'stranger', namespace },
      spec: { containers: [container] },
    },
  ];
  await elsewhere.kubectl(['apply', '--filename=-'], {
    input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  });
  await elsewhere.kubectl(['wait', 'pod/stranger', '--for=condition=Ready', '--timeout=60s']);
  const addresses = workers.map(({ status }) => status.podIP ?? '');
  const clusterId = `${kubernetes.namespace}/${kubernetes.release}`;
  const command = ['node', '--input-type=module', '-', clusterId, `http://${addresses[0] ?? ''}:8080`];
  const ports = addresses.map((address) => `${address}:${peerPort}`);
  const output = await elsewhere.kubectl(['exec', '--stdin', 'stranger', '--', ...command, ...ports], {
    input: await readFile(attackerFile, 'utf8'),
  });
  return JSON.parse(output) as { attempts: number; receivedBytes: number };
}

/** Rotates the cluster key as documented: adds the new key above the old one, then removes the old one. */
export async function rotateClusterKey(kubernetes: Kubernetes): Promise<void> {
  const secret = `${kubernetes.release}-cluster-key`;
  const { data } = await kubernetes.get<{ data: { keys: string } }>('secret', secret);
  const [old = ''] = Buffer.from(data.keys, 'base64').toString().split('\n');
  const fresh = randomBytes(32).toString('hex');
  for (const lines of [[fresh, old], [fresh]]) {
    const patch = JSON.stringify({ stringData: { keys: `${lines.join('\n')}\n` } });
    await kubernetes.kubectl(['patch', 'secret', secret, '--patch', patch]);
    await pause(keySpreadMs);
  }
}

/** Rotates the cluster key, then checks that a restarted worker joins with the new key. */
export function keyRotation(trial: Trial): Promise<void> {
  return trial.underLoad('cluster key changed', { failsNothing: true }, async () => {
    const { kubernetes } = trial;
    const faultAt = performance.now();
    await rotateClusterKey(kubernetes);
    const [pod] = await kubernetes.pods('worker');
    const name = pod?.metadata.name ?? '';
    await kubernetes.kubectl(['delete', 'pod', name, '--wait=false']);
    await waitFor(`${name} to join with the new key`, 120_000, async () => {
      const found = (await kubernetes.pods('worker')).find(({ metadata }) => metadata.name === name);
      const isNew = found !== undefined && found.metadata.uid !== pod?.metadata.uid;
      return isNew && (await kubernetes.isFullyReplicated()) ? true : undefined;
    });
    return { faultAt };
  });
}
