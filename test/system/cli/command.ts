/** Runs the `kvorum` CLI as a child process and collects its output. */
import { spawn, type ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import path from 'node:path';

export const program = path.resolve(import.meta.dirname, '../../../cli/main.js');

export interface CommandResult {
  /** The exit code as a shell reports it: 128 plus the signal number if a signal terminated the process. */
  code: number;
  stdout: Buffer;
  stderr: string;
}

export interface CommandOptions {
  /** Data piped to stdin. If omitted, stdin is `/dev/null`. */
  input?: string | Uint8Array;
  environment?: Record<string, string>;
  /** Called right after the spawn, so that a test can interrupt the process. */
  started?: (child: ChildProcess) => void;
}

export function kvorum(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
  const { input, environment = {}, started } = options;
  const child = spawn(process.execPath, [program, ...args], {
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    env: { ...process.env, KVORUM_URL: '', KVORUM_TOKEN: '', ...environment },
  });
  started?.(child);
  // The process may exit without reading its input.
  child.stdin?.on('error', () => undefined).end(input);
  const stdout: Buffer[] = [];
  let stderr = '';
  child.stdout?.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => (stderr += chunk));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => {
      const number = signal === null ? 0 : constants.signals[signal];
      resolve({ code: code ?? 128 + number, stdout: Buffer.concat(stdout), stderr });
    });
  });
}
