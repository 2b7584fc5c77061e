/** Starts a program beside the worker that reads and writes a target: it alone loads what that needs. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { reasonText } from '../../core/backup/backup-message.js';
import { giveWay } from '../../platform/give-way.js';

export interface Child<ToChild> {
  send(message: ToChild): void;
  end(): void;
}

const childOptions = ['--max-semi-space-size=4', '--max-old-space-size=128'];

/** `program`: a file beside this one. `ended` is told why, unless it was ended from here. */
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
      // One that has just ended is told nothing.
      if (child.connected) child.send(message, () => undefined);
    },
    end() {
      isWanted = false;
      child.kill('SIGKILL');
    },
  };
}
