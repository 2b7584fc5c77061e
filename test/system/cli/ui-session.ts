/** Helpers that start `kvorum ui` and open its URL as a browser would. */
import type { ChildProcess } from 'node:child_process';
import { kvorum, type CommandResult } from './command.js';

const running: { child: ChildProcess; ended: Promise<CommandResult> }[] = [];

/** Stops all processes started by `startUi`. */
export async function stopUiProcesses(): Promise<void> {
  for (const { child, ended } of running.splice(0)) {
    child.kill('SIGTERM');
    await ended;
  }
}

/** Starts `kvorum ui` and resolves to the URL that it prints. */
export function startUi(args: readonly string[], environment: Record<string, string> = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const ended = kvorum([...args, 'ui', '--no-open'], {
      environment,
      started(child) {
        child.stdout?.on('data', (chunk: Buffer) => resolve(chunk.toString().trim()));
        setImmediate(() => running.push({ child, ended }));
      },
    });
    void ended.then(({ code, stderr }) => reject(new Error(`ended with ${code}: ${stderr}`)));
  });
}

type PageRequest = Omit<RequestInit, 'headers'> & { headers?: Record<string, string> };

/** Opens the URL and returns a fetch function that sends the session cookie. */
export async function openUi(address: string) {
  const response = await fetch(address, { redirect: 'manual' });
  const cookie = (response.headers.get('set-cookie') ?? '').split(';')[0] ?? '';
  const { origin } = new URL(address);
  return (path: string, { headers = {}, ...init }: PageRequest = {}): Promise<Response> =>
    fetch(origin + path, { redirect: 'manual', ...init, headers: { ...headers, Cookie: cookie } });
}
