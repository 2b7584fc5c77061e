// Helpers shared by the kind and release scripts: names, running commands, and checking prerequisites.
import { spawnSync } from 'node:child_process';
import { runQuietly } from '../bootstrap/run-quietly.mjs';

export const clusterName = process.env.KIND_CLUSTER_NAME || 'kvorum';
export const release = 'kv';

/**
 * Runs a command with a progress indicator and returns its output. On failure, throws with the output's tail.
 */
export async function step(title, command, commandArguments, environment = {}) {
  const { code, output } = await runQuietly(title, command, commandArguments, {
    env: { ...process.env, ...environment },
  });
  if (code !== 0) throw new Error(`${[command, ...commandArguments].join(' ')}\n${output}`);
  return output;
}

/** Runs a command and returns its stdout, or undefined if it fails. */
export function tryCapture(command, commandArguments) {
  const { status, stdout } = spawnSync(command, commandArguments, { encoding: 'utf8' });
  return status === 0 ? stdout : undefined;
}

/** Throws an error that lists every missing executable and where to get it. */
export function requirePrograms(programs) {
  const missing = Object.entries(programs).filter(
    ([name]) => spawnSync('sh', ['-c', `command -v ${name}`], { stdio: 'ignore' }).status !== 0,
  );
  if (missing.length === 0) return;
  throw new Error(`not installed: ${missing.map(([name, source]) => `${name} (${source})`).join(', ')}`);
}

/** Runs a script's main function. On error, prints the message and sets the exit code to 1. */
export async function main(run) {
  try {
    await run();
  } catch (error) {
    console.error(`kvorum: ${error.message}`);
    process.exitCode = 1;
  }
}
