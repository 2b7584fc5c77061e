/**
 * Load generator for misbehaving, but not malicious, clients. They read and write large values at full speed,
 * leave connections idle and responses unread, send oversized bodies, reconnect simultaneously, and scrape
 * metrics every second. The `baseline` mode generates well-behaved load with the same CPU usage.
 *
 *   node misbehaving-clients.mjs misbehaving|baseline SECONDS URL…
 *
 * Depends only on Node.js, so it runs in any pod. Each line on stdin sets the pause between requests of a
 * baseline client, in milliseconds. On exit, prints one JSON line with response counts by client type.
 */
import { connect } from 'node:net';
import { performance } from 'node:perf_hooks';

const [mode = 'misbehaving', seconds = '10', ...addresses] = process.argv.slice(2);
const urls = addresses.map((address) => new URL(address));
/** The source address, by which workers tell these clients from others on the same host. */
const localAddress = process.env.LOCAL_ADDRESS;
const endAt = performance.now() + Number(seconds) * 1_000;

const largeBytes = 1024 * 1024;
const largeKeys = 64;
const largeReaders = 24;
const largeWriters = 16;
const idleConnections = 4_500;
const slowReaders = 48;
const slowMs = 20_000;
const stormConnections = 400;
const stormIntervalMs = 5_000;
const baselineClients = 64;

const responses = {};
const isFinished = () => performance.now() >= endAt;
const pause = (ms) =>
  new Promise((resolve) => setTimeout(resolve, Math.max(0, Math.min(ms, endAt - performance.now()))));
const random = (count) => Math.floor(Math.random() * count);

function count(client, outcome) {
  responses[client] ??= {};
  responses[client][outcome] = (responses[client][outcome] ?? 0) + 1;
}

/** Minimal HTTP connection with one request in flight. Keeps only the status code of a response. */
class Connection {
  #socket;
  #host;
  #onResponse = null;
  #head = Buffer.alloc(0);
  #bodyLeft = -1;
  #status = '';
  isOpen = true;

  constructor(url, opened = () => undefined) {
    this.#host = url.host;
    this.#socket = connect({ port: Number(url.port), host: url.hostname, localAddress }, opened);
    // Otherwise a small body would wait about 40 ms for the acknowledgment of its headers.
    this.#socket.setNoDelay(true);
    this.#socket.on('data', (bytes) => this.#receive(bytes));
    this.#socket.on('error', (error) => this.#onClose(error.code));
    this.#socket.on('close', () => this.#onClose('closed'));
  }

  request(method, path, body = null, length = body?.length) {
    return new Promise((resolve) => {
      if (!this.isOpen) return resolve('closed');
      this.#onResponse = resolve;
      const field = length === undefined ? '' : `Content-Length: ${length}\r\n`;
      this.#socket.write(`${method} ${path} HTTP/1.1\r\nHost: ${this.#host}\r\n${field}\r\n`);
      if (body !== null) this.#socket.write(body);
    });
  }

  /** Stops reading from the socket. */
  stopReading() {
    this.#socket.pause();
  }

  close() {
    this.#socket.destroy();
  }

  #receive(bytes) {
    let rest = bytes;
    if (this.#bodyLeft < 0) {
      this.#head = Buffer.concat([this.#head, bytes]);
      const end = this.#head.indexOf('\r\n\r\n');
      if (end < 0) return;
      const text = this.#head.toString('latin1', 0, end);
      this.#status = text.slice(9, 12);
      // Metrics responses are chunked. Each connection requests them only once, so the first chunk suffices.
      this.#bodyLeft = Number(/\r\ncontent-length: *(\d+)/i.exec(text)?.[1] ?? 0);
      rest = this.#head.subarray(end + 4);
      this.#head = Buffer.alloc(0);
    }
    this.#bodyLeft -= rest.length;
    if (this.#bodyLeft > 0) return;
    this.#bodyLeft = -1;
    this.#resolve(this.#status);
  }

  #onClose(reason) {
    this.isOpen = false;
    this.#resolve(reason);
  }

  #resolve(status) {
    const onResponse = this.#onResponse;
    this.#onResponse = null;
    onResponse?.(status);
  }
}

/** Sends requests back to back, and reconnects when the connection is lost. */
async function repeat(client, index, send) {
  const url = urls[index % urls.length];
  let connection = new Connection(url);
  while (!isFinished()) {
    const status = await send(connection);
    count(client, status);
    if (connection.isOpen) continue;
    await pause(100);
    connection = new Connection(url);
  }
  connection.close();
}

const largeValue = Buffer.alloc(largeBytes, 'x');
const largeKey = () => `/v1/kv/misbehaving/large-${random(largeKeys)}`;

const readLarge = (index) =>
  repeat('large reads', index, (connection) => connection.request('GET', largeKey()));
const writeLarge = (index) =>
  repeat('large writes', index, (connection) => connection.request('PUT', largeKey(), largeValue));

/** Declares a 1 GiB body and sends only its first part. */
const sendHuge = (index) =>
  repeat('huge bodies', index, async (connection) => {
    const status = await connection.request('PUT', largeKey(), largeValue, 1024 ** 3);
    connection.close();
    await pause(500);
    return status;
  });

async function readSlowly(index) {
  while (!isFinished()) {
    const connection = new Connection(urls[index % urls.length]);
    const response = connection.request('GET', largeKey());
    connection.stopReading();
    await pause(slowMs / 2 + random(slowMs));
    connection.close();
    count('slow readers', await response);
  }
}

/** Keeps many idle connections open, gradually replacing those that the server closes. */
async function stayIdle() {
  const idle = new Set();
  while (!isFinished()) {
    for (const connection of idle) if (!connection.isOpen) idle.delete(connection);
    for (let opened = 0; opened < 250 && idle.size < idleConnections; opened += 1) {
      idle.add(new Connection(urls[0]));
      count('idle connections', 'opened');
    }
    await pause(250);
  }
  for (const connection of idle) connection.close();
}

async function reconnectStorm() {
  while (!isFinished()) {
    await pause(stormIntervalMs);
    const storm = Array.from({ length: stormConnections }, async (_, index) => {
      const connection = new Connection(urls[index % urls.length]);
      count('reconnect storms', await connection.request('GET', `/v1/kv/misbehaving/small-${index}`));
      connection.close();
    });
    await Promise.all(storm);
  }
}

async function scrape(url) {
  while (!isFinished()) {
    const connection = new Connection(url);
    count('scrapes', await connection.request('GET', '/metrics'));
    connection.close();
    await pause(1_000);
  }
}

let pauseMs = 0;

function runBaselineClient(index) {
  const value = Buffer.alloc(256, 'x');
  return repeat('baseline', index, async (connection) => {
    const path = `/v1/kv/baseline/${random(20_000)}`;
    const status = await (random(2) === 0
      ? connection.request('GET', path)
      : connection.request('PUT', path, value));
    if (pauseMs > 0) await pause(pauseMs * 2 * Math.random());
    return status;
  });
}

/** Grace period before a forced exit. Some clients may still be waiting for a worker that is down. */
const exitGraceMs = 10_000;
const exit = () => {
  console.log(JSON.stringify(responses));
  process.exit(0);
};
setTimeout(exit, seconds * 1_000 + exitGraceMs).unref();

const times = (length, client) => Array.from({ length }, (_, index) => client(index));
if (mode === 'baseline') {
  process.stdin.on('data', (text) => (pauseMs = Number(String(text).trim().split('\n').at(-1))));
  process.stdin.unref?.();
  await Promise.all(times(baselineClients, runBaselineClient));
} else {
  await Promise.all([
    ...times(largeWriters, writeLarge),
    ...times(largeReaders, readLarge),
    ...times(slowReaders, readSlowly),
    ...times(4, sendHuge),
    ...urls.map(scrape),
    stayIdle(),
    reconnectStorm(),
  ]);
}
exit();
