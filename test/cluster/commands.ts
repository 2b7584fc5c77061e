/**
 * Runs external commands for the Kubernetes tests: kubectl and helm against the cluster in KUBECONFIG, and
 * fault injection. Faults that no API offers (node power loss, network partition, control plane outage)
 * depend on how the machines were set up, so their commands come from environment variables.
 */
import { spawn } from 'node:child_process';
import { until } from '../support/until.js';

export class CommandError extends Error {
  override readonly name = 'CommandError';
}

export interface RunOptions {
  input?: string;
  environment?: Record<string, string>;
  timeoutMs?: number;
}

const outputBytesMax = 256 * 1024 * 1024;

/**
 * Runs a command and resolves with its standard output.
 *
 * @throws {@link CommandError} with the end of the command's output if it fails.
 */
export function run(command: string, commandArguments: string[], options: RunOptions = {}): Promise<string> {
  const { input, environment, timeoutMs = 120_000 } = options;
  return new Promise((resolve, reject) => {
    const child = spawn(command, commandArguments, {
      env: { ...process.env, ...environment },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    const output: Buffer[] = [];
    let outputBytes = 0;
    let errors = '';
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    child.stdout.on('data', (chunk: Buffer) => {
      outputBytes += chunk.length;
      if (outputBytes <= outputBytesMax) output.push(chunk);
    });
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => (errors = (errors + chunk).slice(-4_000)));
    const fail = (reason: string) => {
      clearTimeout(timer);
      reject(new CommandError(`${[command, ...commandArguments].join(' ').slice(0, 300)}: ${reason}`));
    };
    child.on('error', (error) => fail(error.message));
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      const text = Buffer.concat(output).toString('utf8');
      if (code === 0 && outputBytes <= outputBytesMax) resolve(text);
      else
        fail(
          signal === null
            ? `exit ${code ?? '?'}: ${errors || text.slice(-2_000)}`
            : `terminated by ${signal}`,
        );
    });
    // Ignores EPIPE: if the command exits without reading its input, the exit code reports the failure.
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
  });
}

export function helm(commandArguments: string[], timeoutMs = 300_000): Promise<string> {
  return run(process.env.KVORUM_HELM ?? 'helm', commandArguments, { timeoutMs });
}

export type Fault =
  | 'NODE_KILL'
  | 'NODE_START'
  | 'NODE_CUT'
  | 'NODE_HEAL'
  | 'NODE_DELETE'
  | 'NODE_EXEC'
  | 'API_STOP'
  | 'API_START';

export const faultDescriptions: Record<Fault, string> = {
  NODE_KILL: 'kills all processes on node $NODE, like a power loss',
  NODE_START: 'restarts node $NODE',
  NODE_CUT: 'disconnects node $NODE from the network without stopping it',
  NODE_HEAL: 'reconnects node $NODE',
  NODE_DELETE: 'permanently removes node $NODE and its disks',
  NODE_EXEC: 'runs the shell command $COMMAND on node $NODE',
  API_STOP: 'stops the API server',
  API_START: 'restarts the API server',
};

/** Returns whether the environment defines a command for the fault. */
export function canInjectFault(fault: Fault): boolean {
  return (process.env[`KVORUM_${fault}`] ?? '') !== '';
}

/** Injects a fault by running `KVORUM_<fault>` in bash, with NODE and COMMAND in its environment. */
export async function injectFault(fault: Fault, node = '', command = ''): Promise<string> {
  const line = process.env[`KVORUM_${fault}`];
  if (line === undefined || line === '') throw new CommandError(`KVORUM_${fault} is not set`);
  return run('bash', ['-c', line], { environment: { NODE: node, COMMAND: command } });
}

/** Waits for `durationMs`, or until the signal is aborted. */
export function pause(durationMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, durationMs);
    signal?.addEventListener('abort', end);
    if (signal?.aborted === true) end();
  });
}

/** Calls {@link until} with a polling interval that suits probes that start kubectl. */
export function waitFor<T>(
  what: string,
  timeoutMs: number,
  probe: () => Promise<T | undefined>,
  intervalMs = 500,
): Promise<T> {
  return until(what, probe, timeoutMs, intervalMs);
}
