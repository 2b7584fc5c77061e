/**
 * Entry point of the process that writes full backups. The worker starts it on demand, and it runs at low
 * priority. The target's client library and credentials are loaded here instead of in the worker.
 */
import { randomId } from '../../platform/random.js';
import type { FromArchiver, ToArchiver } from './archive-messages.js';
import { Archiver } from './archiver.js';
import { beginChild, orderedTarget } from './begin-child.js';
import { survey } from './survey.js';

const attemptLength = 6;

let archiver: Promise<Archiver> | null = null;

function send(message: FromArchiver): void {
  process.send?.(message);
}

async function begin({
  place,
  worker,
  tablePath,
}: Extract<ToArchiver, { type: 'begin' }>): Promise<Archiver> {
  const target = await orderedTarget(place.target);
  const attempt = randomId().slice(0, attemptLength);
  return new Archiver({ place, worker, tablePath, target, attempt, send });
}

async function take(message: ToArchiver): Promise<void> {
  if (message.type === 'begin') {
    archiver = begin(message);
    await archiver;
  } else if (message.type === 'survey') {
    const { order } = message;
    send({ type: 'report', turn: 0, report: await survey(await orderedTarget(order.target), order) });
  } else {
    (await archiver)?.take(message);
  }
}

beginChild((message) => {
  take(message as ToArchiver).catch((error: unknown) =>
    send({ type: 'failed', reason: (error as Error).message }),
  );
});
