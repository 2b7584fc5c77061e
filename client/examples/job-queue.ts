/**
 * Durable job queue with at-least-once delivery. Each job has one consumer at a time, oldest job first.
 * Enqueues its command-line arguments as jobs, or consumes jobs if there are no arguments.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { enqueue, connect, consume, type Job } from '@kvorum/client';

const kv = connect();
const queue = '{mails}/';
const mails = process.argv.slice(2);

for (const mail of mails) await enqueue(kv, queue, mail);

if (mails.length === 0) {
  // On SIGTERM, stop claiming jobs and finish those in progress.
  const ending = new AbortController();
  process.once('SIGTERM', () => ending.abort());
  await consume(kv, queue, send, { concurrency: 4, ttl: 10, signal: ending.signal });
}

/**
 * Handles a job. It is retried if this function throws or the process dies, so the job's key is passed to the
 * mail server as an idempotency key.
 */
async function send({ key, value, signal }: Job<string>): Promise<void> {
  await deliver(value, { id: key, signal });
  console.log(`sent ${value}`);
}

/** Placeholder for a request to the mail server. */
function deliver(_mail: string, options: { id: string; signal: AbortSignal }): Promise<void> {
  return pause(100, undefined, { signal: options.signal });
}
