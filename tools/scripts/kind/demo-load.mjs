// Generates the load of kind:demo, and verifies that no acknowledged write is lost.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

const tickMs = 20;
/** Time limit of a request, including its retries. */
const requestTimeoutMs = 15_000;
const retryDelayMs = 100;
const retryableStatuses = [429, 503, 504];
/** Requests that are due while this many are in flight are not sent, so that a slow host is not overloaded. */
const maxInFlight = 64;
const maxWrites = 100_000;
const ttlSeconds = 3_600;
const batchSize = 500;

/**
 * Alternates between writing a new key and reading an acknowledged one, at a fixed rate. Like an application, it
 * retries with an idempotency key. Each key's value is its own name, and the keys expire after an hour.
 */
export class DemoLoad {
  /** Keys whose writes were acknowledged. */
  acknowledged = [];
  /** Acknowledged keys that a read found missing or changed. */
  #lost = new Set();
  #prefix = `kind-demo/${randomUUID().slice(0, 8)}/`;
  #interval = newInterval();
  #inFlight = new Set();
  #sent = 0;
  #timer;
  #urls;

  /** @param urls - The base URLs of the workers that receive the requests. */
  constructor(urls) {
    this.#urls = urls;
  }

  /** Starts the load. Throws if the cluster rejects a first write. */
  async start(ratePerSecond) {
    await this.#write();
    let due = 0;
    let last = Date.now();
    this.#timer = setInterval(() => {
      due += ((Date.now() - last) * ratePerSecond) / 1_000;
      last = Date.now();
      for (; due >= 1; due -= 1) if (this.#inFlight.size < maxInFlight) this.#send();
    }, tickMs);
  }

  /** Stops the load and waits for the requests in flight. */
  async stop() {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
  }

  /** Returns `{ succeeded, failed, retries, slowestMs, lastError }` for the time since the previous call. */
  takeInterval() {
    const interval = this.#interval;
    this.#interval = newInterval();
    return interval;
  }

  /** Reads every acknowledged key, and returns those that are, or ever were, missing or changed. */
  async findLostKeys() {
    for (let start = 0; start < this.acknowledged.length; start += batchSize) {
      const keys = this.acknowledged.slice(start, start + batchSize);
      const body = JSON.stringify(keys.map((key) => ({ op: 'get', key })));
      const { results } = JSON.parse(await this.#request('/v1/batch', { method: 'POST', body }));
      for (const [index, key] of keys.entries()) if (results[index].value !== key) this.#lost.add(key);
    }
    return [...this.#lost];
  }

  #send() {
    this.#sent += 1;
    const isWrite = this.#sent % 2 === 0 && this.acknowledged.length < maxWrites;
    const startedAt = Date.now();
    const pending = (isWrite ? this.#write() : this.#read())
      .then(
        () => (this.#interval.succeeded += 1),
        (error) => {
          this.#interval.failed += 1;
          this.#interval.lastError = error.message;
        },
      )
      .finally(() => {
        this.#interval.slowestMs = Math.max(this.#interval.slowestMs, Date.now() - startedAt);
        this.#inFlight.delete(pending);
      });
    this.#inFlight.add(pending);
  }

  async #write() {
    const key = `${this.#prefix}${this.#sent}`;
    const headers = { 'Content-Type': 'text/plain', 'Idempotency-Key': randomUUID() };
    await this.#request(`/v1/kv/${key}?ttl=${ttlSeconds}`, { method: 'PUT', body: key, headers });
    this.acknowledged.push(key);
  }

  async #read() {
    const key = this.acknowledged[Math.floor(Math.random() * this.acknowledged.length)];
    if ((await this.#request(`/v1/kv/${key}`, { method: 'GET' }, 404)) !== key) this.#lost.add(key);
  }

  /**
   * Sends a request, retries it on the next worker if necessary, and returns the response body.
   *
   * @throws Error unless the final status is 2xx or `acceptedStatus`.
   */
  async #request(target, options, acceptedStatus) {
    const signal = AbortSignal.timeout(requestTimeoutMs);
    for (let index = Math.floor(this.#sent / 2); ; index += 1) {
      const url = this.#urls[index % this.#urls.length] + target;
      const { ok, status, body, retryAfterMs } = await attempt(url, { ...options, signal });
      if (ok || status === acceptedStatus) return body;
      const message = `${options.method} ${target} returned ${status ?? 'no response'}: ${body.trim()}`;
      if (signal.aborted || (status !== null && !retryableStatuses.includes(status)))
        throw new Error(message);
      this.#interval.retries += 1;
      this.#interval.lastError = `retried: ${message}`;
      await sleep(Math.max(retryDelayMs, retryAfterMs));
    }
  }
}

function newInterval() {
  return { succeeded: 0, failed: 0, retries: 0, slowestMs: 0, lastError: undefined };
}

/** Sends a request once. If there is no response, `status` is null and `body` is the reason. */
async function attempt(url, options) {
  try {
    const response = await fetch(url, options);
    const retryAfterMs = Number(response.headers.get('Retry-After')) * 1_000;
    return { ok: response.ok, status: response.status, body: await response.text(), retryAfterMs };
  } catch (error) {
    return { ok: false, status: null, body: error.cause?.message ?? error.message, retryAfterMs: 0 };
  }
}
