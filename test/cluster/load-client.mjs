// Load generator of the Kubernetes tests. It runs in a pod, reads and writes keys at a fixed rate regardless
// of responses (open loop), and records every call with its outcome. It is controlled through a loopback
// port:
//
//   POST /start    starts a plan (JSON, see below) and discards the previous history
//   POST /stop     waits for requests in flight, reads every key again, and writes the history to a file
//   POST /speak    with { name }, switches to TLS and this pod's token; without a name, to plaintext
//   GET  /counts   reports progress
//
// Each call is one line of the history: [id, kind, key, value, startMs, endMs, status, etag, body,
// idempotencyKey, isLast]. Times come from the host's monotonic clock, so they are comparable between pods on
// the same host. Status 0 means that the connection broke (unknown outcome), and -1 that it was never
// established (nothing was sent).
import http from 'node:http';
import https from 'node:https';
import { readFileSync, writeFileSync } from 'node:fs';
import { clearTimeout } from 'node:timers';

const controlPort = 9090;
const connectTimeoutMs = 1_000;
const inFlightMax = 1_000;
/** Idle connections are closed before the server would close them, as typical HTTP clients do. */
const idleTimeoutMs = 60_000;
const callsMax = 400_000;

const identityDirectory = '/identity';
const securePort = 443;

const clock = () => Number(process.hrtime.bigint() / 1_000n) / 1_000;

/**
 * The current plan: { name, targets: [{host, port}], ratePerSecond, keys, timeoutMs, retries }
 */
let plan = null;
let agent = null;
/** Request options for TLS with authentication, or null for plaintext. */
let secure = null;
let timer = null;
let calls = [];
let inFlight = 0;
let counter = 0;
let started = 0;
let shed = 0;

function start(newPlan) {
  if (timer !== null) throw new Error('the load generator is already running');
  plan = newPlan;
  agent = new http.Agent({ keepAlive: true, maxSockets: inFlightMax, timeout: idleTimeoutMs });
  calls = [];
  counter = 0;
  shed = 0;
  started = clock();
  // The number of due requests is computed from the elapsed time, to compensate for late timers.
  timer = setInterval(() => {
    const due = Math.floor(((clock() - started) / 1_000) * plan.ratePerSecond);
    while (counter + shed < due) {
      if (inFlight >= inFlightMax || calls.length >= callsMax) shed += 1;
      else fire(counter++);
    }
  }, 4);
}

function setProtocol({ name }) {
  secure?.agent.destroy();
  secure = null;
  if (name === undefined) return;
  const ca = readFileSync(`${identityDirectory}/ca.crt`);
  const options = { keepAlive: true, maxSockets: inFlightMax, timeout: idleTimeoutMs };
  // Connects by IP address and verifies the certificate against the cluster's name.
  secure = { agent: new https.Agent(options), ca, servername: name, port: securePort };
}

/**
 * Sends a write or a read. Every other request is random, so that writes of one key overlap. The rest visit the keys
 * in turn: a measured outage lasts until the key's next request, which chance alone can delay by seconds.
 */
function fire(number) {
  const slots = 2 * plan.keys;
  const slot = number % 2 === 0 ? (number / 2) % slots : Math.floor(Math.random() * slots);
  const key = `load/${plan.name}/${Math.floor(slot / 2)}`;
  const isWrite = slot % 2 === 0;
  const value = isWrite ? `${plan.valuePrefix ?? plan.name}-${number}` : '';
  void request(isWrite ? 'put' : 'read', key, value, value);
}

/** Sends a request, with up to `plan.retries` retries after connection errors. Records every attempt. */
async function request(kind, key, value, idempotencyKey) {
  inFlight += 1;
  try {
    for (let left = plan.retries; ; left -= 1) {
      const status = await attempt(kind, key, value, plan.retries > 0 ? idempotencyKey : '', left === 0);
      if (status > 0 || left === 0) return;
    }
  } finally {
    inFlight -= 1;
  }
}

function attempt(kind, key, value, idempotencyKey, isLast) {
  const { host, port } = plan.targets[Math.floor(Math.random() * plan.targets.length)];
  const isWrite = kind === 'put';
  const headers = isWrite ? { 'Content-Type': 'text/plain', 'Content-Length': Buffer.byteLength(value) } : {};
  if (isWrite && idempotencyKey !== '') headers['Idempotency-Key'] = idempotencyKey;
  if (secure !== null) headers.Authorization = `Bearer ${readFileSync(`${identityDirectory}/token`, 'utf8')}`;
  const { request: begin } = secure === null ? http : https;
  const startMs = clock();
  return new Promise((resolve) => {
    let sent = false;
    let isOver = false;
    const finish = (status, etag, body) => {
      if (isOver) return;
      isOver = true;
      const line = [calls.length, kind, key, value, startMs, clock(), status, etag, body];
      calls.push([...line, isWrite ? idempotencyKey : '', isLast || status > 0]);
      resolve(status);
    };
    const outgoing = begin(
      { host, port, agent, method: isWrite ? 'PUT' : 'GET', path: `/v1/kv/${key}`, headers, ...secure },
      (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk) => (body += chunk));
        response.on('end', () => {
          // The body of a successful write is not recorded, because the ETag contains the version.
          const kept = isWrite && response.statusCode < 300 ? '' : body.slice(0, 400);
          finish(response.statusCode, response.headers.etag ?? '', kept);
        });
        response.on('error', (error) => finish(0, '', error.message));
      },
    );
    outgoing.on('error', (error) => finish(sent ? 0 : -1, '', error.message));
    outgoing.setTimeout(plan.timeoutMs, () => outgoing.destroy(new Error('request timed out')));
    outgoing.on('socket', (socket) => {
      if (!socket.connecting) return void (sent = true);
      const timeout = setTimeout(() => outgoing.destroy(new Error('connection timed out')), connectTimeoutMs);
      socket.once('connect', () => {
        sent = true;
        clearTimeout(timeout);
      });
      socket.once('close', () => clearTimeout(timeout));
    });
    outgoing.end(isWrite ? value : undefined);
  });
}

async function stop({ file, readAll }) {
  if (timer === null) throw new Error('the load generator is not running');
  clearInterval(timer);
  timer = null;
  const fired = counter;
  while (inFlight > 0) await new Promise((resolve) => setTimeout(resolve, 50));
  // A final read of every key lets the checker verify that no acknowledged write was lost.
  for (let index = 0; readAll && index < plan.keys; index += 1) {
    await request('read', `load/${plan.name}/${index}`, '', '');
  }
  agent.destroy();
  setProtocol({});
  writeFileSync(file, calls.map((call) => JSON.stringify(call)).join('\n'));
  return { fired, shed, lines: calls.length };
}

async function control(incoming) {
  let body = '';
  for await (const chunk of incoming) body += chunk;
  const input = body === '' ? {} : JSON.parse(body);
  if (incoming.url === '/start') start(input);
  else if (incoming.url === '/speak') setProtocol(input);
  else if (incoming.url === '/stop') return stop(input);
  const good = calls.filter(([, , , , , , status]) => status > 0 && status < 429).length;
  return { running: timer !== null, lines: calls.length, good, inFlight, shed };
}

const server = http.createServer((incoming, response) => {
  control(incoming).then(
    (result) => response.end(JSON.stringify(result)),
    (error) => {
      response.statusCode = 400;
      response.end(JSON.stringify({ error: error.message }));
    },
  );
});
server.listen(controlPort, '127.0.0.1', () => console.log('ready'));
process.on('SIGTERM', () => process.exit(0));
