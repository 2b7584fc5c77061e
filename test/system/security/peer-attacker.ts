/** Runs the attacks in `test/support/peer-attacker.mjs` against the peer ports of a local cluster. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { peerPortBase } from '../../../cli/local/config.js';
import type { ProcessCluster } from '../harness/cluster.js';

const program = path.resolve('test/support/peer-attacker.mjs');

/** Returns the peer ports of the first three workers. */
export function peerPorts({ port }: ProcessCluster): number[] {
  const base = peerPortBase({ port, peerPort: 0 });
  return [1, 2, 3].map((number) => base + number);
}

export function keyFileOf({ directory }: ProcessCluster): string {
  return path.join(directory, 'cluster.key');
}

/** Runs the attacks and returns their summary. `environment` can give the attacker the cluster key. */
export async function attack(
  cluster: ProcessCluster,
  environment: Record<string, string> = {},
): Promise<{ attempts: number; receivedBytes: number }> {
  const note = await readFile(path.join(cluster.directory, 'cluster.json'), 'utf8');
  const { clusterId } = JSON.parse(note) as { clusterId: string };
  const addresses = peerPorts(cluster).map((port) => `127.0.0.1:${port}`);
  const command = [program, clusterId, cluster.workerUrl(0), ...addresses];
  const env = { ...process.env, ...environment };
  const { stdout } = await promisify(execFile)(process.execPath, command, { env });
  return JSON.parse(stdout) as { attempts: number; receivedBytes: number };
}
