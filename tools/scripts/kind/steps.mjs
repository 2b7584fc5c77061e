// Helpers shared by the kind and release scripts: running commands, waiting, and reporting errors.
import { execFile, spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireSupportedPlatform } from '../bootstrap/platform.mjs';
import { runQuietly } from '../bootstrap/run-quietly.mjs';

const pollIntervalMs = 2_000;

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

/** Runs a command and resolves to its stdout. On failure, rejects with its stderr. */
export function capture(command, commandArguments) {
  return new Promise((resolve, reject) => {
    execFile(command, commandArguments, { maxBuffer: Infinity, timeout: 60_000 }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const reason = error.killed ? 'no response within 60 s' : stderr.trim() || error.message;
      reject(new Error(`${[command, ...commandArguments].join(' ')}: ${reason}`));
    });
  });
}

/**
 * Polls until `probe` has a `result`, and returns that result.
 *
 * @param probe - Resolves to `{ result, waitingFor, warnings }`, all optional. Each warning is printed once, as
 *   soon as it appears. A rejection counts as a warning.
 * @throws Error with the last `waitingFor` and warnings after `timeoutSeconds`.
 */
export async function waitFor(title, timeoutSeconds, probe) {
  const startedAt = Date.now();
  const printed = new Set();
  console.error(`${title} …`);
  for (;;) {
    const {
      result,
      waitingFor,
      warnings = [],
    } = await probe().catch(({ message }) => ({ warnings: [message] }));
    const seconds = Math.round((Date.now() - startedAt) / 1_000);
    for (const warning of warnings.filter((text) => !printed.has(text))) {
      printed.add(warning);
      console.error(`  Warning: ${warning}`);
    }
    if (result !== undefined) {
      console.error(`${title}: done in ${seconds} s`);
      return result;
    }
    if (seconds >= timeoutSeconds) {
      const details = [waitingFor, ...warnings].filter((text) => text !== undefined);
      throw new Error([`${title}: timed out after ${seconds} s`, ...details].join('\n  '));
    }
    await sleep(pollIntervalMs);
  }
}

/** Runs a script's main function. On error, prints the message and sets the exit code to 1. */
export async function main(run) {
  try {
    requireSupportedPlatform();
    await run();
  } catch (error) {
    console.error(`kvorum: ${error.message}`);
    process.exitCode = 1;
  }
}
