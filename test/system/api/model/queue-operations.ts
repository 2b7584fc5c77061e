/** The reference model of claims, releases, dead letters, and the passage of time. */
import { expect } from '@jest/globals';
import { applyOnce } from './idempotency.js';
import { remainderOf, tagOf, type Operation, type Outcome } from './messages.js';
import { shortSeconds, Version, type Entry, type ReferenceStore } from './reference-store.js';
import { ttlExpired, matches } from './writes.js';

export const deadLetterInfix = '~dead/';

/** Returns whether a key has a job ID, or the alias of a generated one. */
export const isJob = (key: string) => /\/(0#\d{4}|\d{16})/.test(key);

/** Writes a job in a new version. Its value and expiry stay the same. */
function rewrite(store: ReferenceStore, key: string, job: Entry, changes: Partial<Entry>): Outcome {
  const version = new Version();
  store.set(key, { ...job, hold: undefined, ...changes, version });
  return { status: 200, key, version };
}

/** Moves a job to another key in one version. Its attempt count restarts. */
function move(store: ReferenceStore, from: string, to: string, { content, ttl }: Entry): Outcome {
  const version = new Version();
  store.delete(from, version);
  store.set(to, { content, ttl, version });
  return { status: 200, key: to, version };
}

/** Ends a claim or a delay. The job becomes available after `seconds`, unless its attempts are used up. */
function endHold(store: ReferenceStore, key: string, job: Entry, seconds: number): Outcome {
  const { attempts = 0, hold: { policy } = {} } = job;
  if (policy === undefined || policy.maxAttempts === 0 || attempts < policy.maxAttempts)
    return rewrite(store, key, job, { hold: seconds === 0 ? undefined : { seconds } });
  const name = `${key.slice(policy.queue.length)}~${store.generateName()}`;
  return { ...move(store, key, policy.queue + deadLetterInfix + name, job), deadLettered: true };
}

const claim: Operation = {
  parameters: ['prefix', 'ttl', 'wait', 'maxAttempts', 'retryAfter', 'maxRetryAfter'],
  validate: ({ query: { prefix = '' } }) => [tagOf(prefix) === undefined && 400],
  apply({ query, idempotencyKey }, store) {
    const { prefix: queue = '', ttl = 30, maxAttempts = 5, retryAfter = 1, maxRetryAfter = 900 } = query;
    const seconds = Number(ttl);
    const backoff = { retryAfter: Number(retryAfter), maxRetryAfter: Number(maxRetryAfter) };
    const policy = { queue, maxAttempts: Number(maxAttempts), ...backoff };
    const replay = (first: Outcome): Outcome => {
      const job = store.get(String(first.key));
      if (job?.hold === undefined || job.version !== first.version) return ttlExpired;
      job.hold.seconds = Math.max(job.hold.seconds, seconds);
      return first;
    };
    return applyOnce(store, { scope: queue, idempotencyKey, identity: [seconds, policy], replay }, () => {
      const isAvailable = ([key, { hold }]: [string, Entry]) =>
        !hold && isJob(key) && !key.includes(deadLetterInfix);
      const [key, job] = store.list(queue).find(isAvailable) ?? [];
      if (key === undefined || job === undefined) return { status: 204 };
      const attempt = (job.attempts ?? 0) + 1;
      const outcome = rewrite(store, key, job, { attempts: attempt, hold: { seconds, policy } });
      return { ...outcome, ...job.content, claimExpiresIn: remainderOf(seconds), attempt };
    });
  },
};

const release: Operation = {
  parameters: ['key', 'release'],
  isConditional: true,
  validate: ({ ifMatch, ifNoneMatch }) => [
    ifMatch !== undefined && ifNoneMatch !== undefined && 400,
    !/^\d+-\d+$/.test(ifMatch ?? '') && 428,
  ],
  apply({ query: { key = '', release: mode }, ifMatch = '', idempotencyKey }, store) {
    const identity = ['release', mode === '' ? '0' : mode, ifMatch];
    return applyOnce(store, { scope: key, idempotencyKey, identity }, () => {
      const job = store.get(key);
      if (job === undefined || !matches(ifMatch, job)) return { status: 412, version: job?.version };
      const { attempts = 0, hold: { policy } = {} } = job;
      const isImmediate = mode === '' || mode === 'cancel';
      if (!isJob(key) || (isImmediate && job.hold === undefined))
        return { status: 200, key, version: job.version };
      if (mode === 'cancel') return rewrite(store, key, job, { attempts: policy ? attempts - 1 : attempts });
      const { retryAfter = 1, maxRetryAfter = 900 } = policy ?? {};
      const backoff = Math.min(maxRetryAfter, retryAfter * 2 ** Math.max(attempts - 1, 0));
      return endHold(store, key, job, mode === 'backoff' ? backoff : Number(mode));
    });
  },
};

const redrive: Operation = {
  parameters: ['key'],
  validate: ({ query: { key = '' } }) => [!key.includes(deadLetterInfix) && 400],
  apply({ query: { key = '' }, idempotencyKey }, store) {
    return applyOnce(store, { scope: key, idempotencyKey, identity: 'redrive' }, () => {
      const job = store.get(key);
      if (job === undefined) return { status: 404 };
      const original = key.slice(0, key.lastIndexOf('~')).replace(deadLetterInfix, '');
      const isPossible = store.get(original) === undefined;
      return isPossible ? move(store, key, original, job) : { status: 412 };
    });
  },
};

const queueStats: Operation = {
  parameters: ['prefix'],
  validate: ({ query: { prefix = '' } }) => [tagOf(prefix) === undefined && 400],
  apply({ query: { prefix = '' } }, store) {
    const counts = { ready: 0, delayed: 0, claimed: 0, dead: 0 };
    for (const [key, { hold }] of store.list(prefix)) {
      if (key.includes(deadLetterInfix)) counts.dead += 1;
      else if (hold !== undefined) counts[hold.policy ? 'claimed' : 'delayed'] += 1;
      else if (isJob(key)) counts.ready += 1;
    }
    return { status: 200, ...counts, oldestReadyAge: counts.ready === 0 ? 0 : expect.any(Number) };
  },
};

export const queueOperations = { claim, queueStats, release, redrive };

/** A short backoff doubles with each attempt, so it is not always equal to `shortSeconds`. */
const isShort = (seconds = Infinity) => seconds < 100 * shortSeconds;

/** Lets all short TTLs, claims and delays expire. */
export function elapseShortTimers(store: ReferenceStore): void {
  for (const [key, entry] of store.list()) {
    if (isShort(entry.ttl)) store.delete(key, new Version(), true);
    else if (isShort(entry.hold?.seconds)) endHold(store, key, entry, 0);
  }
}
