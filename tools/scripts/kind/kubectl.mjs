// Runs kubectl against the kind cluster, regardless of the current context.
import { spawn } from 'node:child_process';
import { capture } from './steps.mjs';

export const clusterName = process.env.KIND_CLUSTER_NAME || 'kvorum';
export const context = `kind-${clusterName}`;
/** The name and the namespace of the Helm release. */
export const release = 'kv';
export const namespace = 'default';

/** Runs kubectl and resolves to its output. Rejects if it fails. */
export function kubectl(commandArguments) {
  return capture('kubectl', [...commandArguments, '--context', context]);
}

/** Returns the objects of the comma-separated kinds in a namespace. */
export async function listObjects(kinds, inNamespace) {
  return JSON.parse(await kubectl(['get', kinds, '--namespace', inNamespace, '--output=json'])).items;
}

/** Forwards a free local port to a pod or Service. Resolves to `{ url, close }`. */
export function forwardPort(inNamespace, target, port) {
  const command = ['port-forward', target, `:${port}`, '--namespace', inNamespace, '--context', context];
  const child = spawn('kubectl', command, { stdio: ['ignore', 'pipe', 'pipe'] });
  let errors = '';
  child.stderr.on('data', (chunk) => (errors = String(chunk)));
  return new Promise((resolve, reject) => {
    child.stdout.on('data', (chunk) => {
      const address = /Forwarding from (127\.0\.0\.1:\d+)/.exec(chunk)?.[1];
      if (address !== undefined) resolve({ url: `http://${address}`, close: () => child.kill() });
    });
    child.on('error', reject);
    child.on('close', () => reject(new Error(`cannot forward a port to ${target}: ${errors.trim()}`)));
  });
}
