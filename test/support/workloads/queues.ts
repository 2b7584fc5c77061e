/** The queue workloads: producers, consumers that use `consume`, and consumers that manage their own claims. */
import { claim, consume, enqueue, redrive, renew, type Entry } from '../../../client/src/index.js';
import type { Actor } from './actor.js';
import { parseVersion, type Delivery } from './history.js';
import { prefixes } from './keys.js';
import { workUnder } from './locks.js';

export const workQueue = `${prefixes.queues}{work}/`;
const manualQueue = `${prefixes.queues}{manual}/`;
/** A low limit, so that short runs move jobs to the dead-letter queue. */
const retries = { maxAttempts: 2, retryAfter: 0.1, maxRetryAfter: 0.4 };
const handlerFailure = new Error('the handler failed');

export function produce(actor: Actor): Promise<unknown> {
  return appendJob(actor, workQueue, actor.random.pick([0, 0, 0, 1]));
}

function appendJob(actor: Actor, queue: string, delay = 0): Promise<unknown> {
  const value = actor.unique();
  return actor.write({ kind: 'enqueue', key: queue, value, delayMs: 1_000 * delay }, () =>
    enqueue(actor.kv, queue, value, { delay }),
  );
}

/** Processes jobs until the workload ends. Some handlers fail, and some outlast the TTL of the claim. */
export function consumeJobs(actor: Actor): Promise<void> {
  const { random, kv, signal } = actor;
  const ttl = random.pick([0.3, 1]);
  const onError = (error: unknown) => (error === handlerFailure ? undefined : actor.recordError(error));
  const options = { ...retries, ttl, signal, onError, concurrency: random.integer(1, 2) };
  return consume(
    kv,
    workQueue,
    async (job) => {
      const delivery = recordDelivery(actor, job);
      delivery.attempt = { number: job.attempt, max: retries.maxAttempts };
      await workUnder(actor, { key: job.key, token: job.version, ttl, signal: job.signal });
      job.signal.throwIfAborted();
      if (random.chance(0.4)) throw handlerFailure;
      delivery.finished = true;
    },
    options,
  );
}

/** Appends and claims a job. Then finishes it, or renews it after its claim has ended and abandons it. */
export async function claimManually(actor: Actor): Promise<void> {
  const { random, kv } = actor;
  await appendJob(actor, manualQueue);
  if (random.chance(0.2)) await redrive(kv, manualQueue);
  const job = await claim(kv, manualQueue, { ...retries, ttl: 0.2 });
  if (job === undefined) return;
  const delivery = recordDelivery(actor, job);
  const choice = random.next();
  if (choice < 0.5) {
    delivery.finished = true;
    await kv.delete(job.key, { ifMatch: job.version });
    return;
  }
  // Both a timeout and a put, which saves progress, end the claim.
  if (choice < 0.75) await actor.sleep(500);
  else await kv.put(job.key, job.value, { ifMatch: job.version });
  await renew(kv, job.key, 0.05);
  await actor.sleep(300);
}

function recordDelivery({ history, now }: Actor, { key, value, version }: Entry<string>): Delivery {
  const delivery = { key, value, version: parseVersion(version), at: now(), finished: false };
  history.deliveries.push(delivery);
  return delivery;
}
