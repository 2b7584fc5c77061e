// Generates the load of kind:demo, and verifies that no acknowledged write is lost.
import { randomUUID } from 'node:crypto';

const tickMs = 20;
const requestTimeoutMs = 15_000;
/** Requests that are due while this many are in flight are not sent, so that a slow host is not overloaded. */
const maxInFlight = 64;
const maxWrites = 100_000;
const ttlSeconds = 3_600;
const batchSize = 500;

/**
 * Alternates between writing a new key and reading an acknowledged one, at a fixed rate. It does not retry, so
 * every failure is counted. Each key's value is its own name, and the keys expire after an hour.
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
    await this.#write(this.#urls[0]);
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

  /** Returns `{ succeeded, failed, slowestMs, lastError }` for the requests completed since the previous call. */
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
      const { results } = JSON.parse(await request(`${this.#urls[0]}/v1/batch`, { method: 'POST', body }));
      for (const [index, key] of keys.entries()) if (results[index].value !== key) this.#lost.add(key);
    }
    return [...this.#lost];
  }

  #send() {
    this.#sent += 1;
    const url = this.#urls[Math.floor(this.#sent / 2) % this.#urls.length];
    const isWrite = this.#sent % 2 === 0 && this.acknowledged.length < maxWrites;
    const startedAt = Date.now();
    const pending = (isWrite ? this.#write(url) : this.#read(url))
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

  async #write(url) {
    const key = `${this.#prefix}${this.#sent}`;
    const headers = { 'Content-Type': 'text/plain' };
    await request(`${url}/v1/kv/${key}?ttl=${ttlSeconds}`, { method: 'PUT', body: key, headers });
    this.acknowledged.push(key);
  }

  async #read(url) {
    const key = this.acknowledged[Math.floor(Math.random() * this.acknowledged.length)];
    if ((await request(`${url}/v1/kv/${key}`, {}, 404)) !== key) this.#lost.add(key);
  }
}

function newInterval() {
  return { succeeded: 0, failed: 0, slowestMs: 0, lastError: undefined };
}

/** Sends a request and returns the response body. Throws unless its status is 2xx or `acceptedStatus`. */
async function request(url, options, acceptedStatus) {
  const response = await fetch(url, { ...options, signal: AbortSignal.timeout(requestTimeoutMs) });
  const body = await response.text();
  if (response.ok || response.status === acceptedStatus) return body;
  throw new Error(
    `${options.method ?? 'GET'} ${new URL(url).pathname} returned ${response.status}: ${body.trim()}`,
  );
}
