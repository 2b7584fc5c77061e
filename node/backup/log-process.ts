/**
 * Entry point of the process that archives the log. It runs as a child of the worker for the duration of an
 * archiving session. The target's client library and credentials are loaded here instead of in the worker.
 */
import { randomId } from '../../platform/random.js';
import { beginChild, orderedTarget } from './begin-child.js';
import { LogArchiver } from './log-archiver.js';
import type { FromLogArchiver, ToLogArchiver } from './log-messages.js';

const attemptLength = 6;

let archiver: Promise<LogArchiver> | null = null;

function send(message: FromLogArchiver): void {
  process.send?.(message);
}

async function begin({ place, worker }: Extract<ToLogArchiver, { type: 'begin' }>): Promise<LogArchiver> {
  const target = await orderedTarget(place.target);
  const attempt = randomId().slice(0, attemptLength);
  return new LogArchiver({ place, worker, target, attempt, wall: () => Date.now(), send });
}

async function take(message: ToLogArchiver): Promise<void> {
  if (message.type === 'begin') archiver = begin(message);
  const ready = await archiver;
  if (message.type !== 'begin') ready?.take(message);
}

beginChild((message) => {
  take(message as ToLogArchiver).catch((error: unknown) =>
    send({ type: 'failed', reason: (error as Error).message }),
  );
});
