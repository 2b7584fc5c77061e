/** Spawns the worker's child processes that access a backup target, so the worker need not load that code. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { reasonText } from '../../core/backup/backup-message.js';
import { giveWay } from '../../platform/give-way.js';

export interface Child<ToChild> {
  send(message: ToChild): void;
  end(): void;
}

const childOptions = ['--max-semi-space-size=4', '--max-old-space-size=128'];

/**
 * Forks a child process with an IPC channel.
 *
 * @param program - Path of the entry point, relative to this module.
 * @param told - Receives the child's messages.
 * @param ended - Receives the reason when the child fails or exits, unless `end` terminated it.
 */
export function startChild(
  program: string,
  told: (message: unknown) => void,
  ended: (reason: string) => void,
  priority: 'low' | 'normal' = 'low',
): Child<object> {
  const child = fork(fileURLToPath(new URL(program, import.meta.url)), [], {
    execArgv: childOptions,
    serialization: 'advanced',
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  if (priority === 'low') giveWay(child.pid);
  let isWanted = true;
  const end = (reason: string) => {
    if (isWanted) ended(reasonText(reason));
    isWanted = false;
  };
  child.on('message', told);
  child.on('error', (error) => end(error.message));
  child.on('exit', (code, signal) => end(signal ?? `code ${code ?? 0}`));
  return {
    send(message) {
      // Drop the message if the child has just exited.
      if (child.connected) child.send(message, () => undefined);
    },
    end() {
      isWanted = false;
      child.kill('SIGKILL');
    },
  };
}
