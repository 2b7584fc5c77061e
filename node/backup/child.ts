/** Entry point of every child process that `child-process-starter.ts` starts. It loads only the code for its `--role`. */
import { parseArgs } from 'node:util';
import type { ChildProcessRole } from './child-process-starter.js';

interface RoleModule {
  createMessageHandler(send: (message: object) => void): (message: never) => Promise<void>;
}

const roleModules: Record<ChildProcessRole, () => Promise<RoleModule>> = {
  backup: () => import('./snapshot/backup-writer.js'),
  'log-archive': () => import('./log/log-archiver.js'),
  'key-reader': () => import('./restore/key-reader-child.js'),
  loader: () => import('./restore/loader.js'),
};

function send(message: object): void {
  process.send?.(message);
}

const { role } = parseArgs({ options: { role: { type: 'string' } } }).values;
const handler = roleModules[role as ChildProcessRole]().then((module) => module.createMessageHandler(send));

// Messages that arrive while the module is loading are handled afterwards, in order.
process.on('message', (message) => {
  if (message === 'ping') return void process.send?.('pong');
  handler
    .then((handle) => handle(message as never))
    .catch((error: unknown) => send({ type: 'failed', reason: (error as Error).message }));
});
// The worker has exited.
process.on('disconnect', () => process.exit(0));
