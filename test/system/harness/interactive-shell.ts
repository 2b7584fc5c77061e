/** Types commands from the documentation into an interactive shell. */
import { spawn, type ChildProcess } from 'node:child_process';
import { program } from '../cli/command.js';

const shells = { bash: ['--norc', '-i', '-s'], zsh: ['-f', '-i', '-s'] };

export interface Terminal {
  shell: keyof typeof shells;
  cwd: string;
  /** Replaces the controller port 7400. The worker ports follow it. */
  port: number;
  environment: Record<string, string>;
}

export interface ShellResult {
  child: ChildProcess;
  /** `output` is stdout and stderr together. */
  ended: Promise<{ code: number | null; output: string; stdout: string }>;
}

/** Runs the commands until one fails. `npx kvorum` runs the CLI of this build. */
export function runInShell({ shell, cwd, port, environment }: Terminal, commands: string): ShellResult {
  const here = commands.replaceAll(
    /(?:localhost|127\.0\.0\.1):740(\d)/g,
    (_, process) => `127.0.0.1:${port + Number(process)}`,
  );
  const env = { ...process.env, PS1: '', ...environment };
  // Detached, because an interactive shell would otherwise take over the terminal of the test run.
  const child = spawn(shell, shells[shell], { cwd, env, detached: true, stdio: 'pipe' });
  let [output, stdout] = ['', ''];
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
  child.stdout.on('data', (chunk: string) => (stdout += chunk));
  const npx = `npx() { shift; "${process.execPath}" "${program}" "$@"; }`;
  // Commands that the documentation runs for several seconds are stopped after half a second.
  const timeout = 'timeout() { shift; command timeout 0.5 "$@" || [ $? -eq 124 ]; }';
  child.stdin.end(`${npx}\n${timeout}\nset -e\n${here}\nexit 0\n`);
  const ended: ShellResult['ended'] = new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, output, stdout }));
  });
  return { child, ended };
}
