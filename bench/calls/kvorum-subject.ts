/** Benchmark adapter for Kvorum. Uses the REST API as a generic HTTP client would. */
import { httpKeys, readStatus } from '../systems/kvorum.js';
import { EventConnection } from '../wire/event-connection.js';
import { HttpConnection } from '../wire/http-connection.js';
import type { ProcessGroup } from '../systems/process-group.js';
import { turnOf } from './subject.js';
import type { Caller, Subject } from './subject.js';

const holdSeconds = 600;
const anyVersion = 'If-Match: *\r\n';
const rowStart = Buffer.from('{"key":');

export async function kvorumSubject(processes: ProcessGroup, port: number): Promise<Subject> {
  const { workers } = await readStatus(port);
  const urls = workers.map(({ url }) => new URL(url));
  const made = new Set<string>();
  return {
    name: 'Kvorum',
    hasToWarmUp: true,
    processes,
    connect: async (client) => callerOf(await HttpConnection.open(turnOf(urls, client)), made),
    watch(client, { text, isPrefix }, told) {
      const target = `/v1/watch?${isPrefix ? 'prefix' : 'key'}=${encodeURIComponent(text)}`;
      return EventConnection.open(turnOf(urls, client), target, told);
    },
  };
}

/** Creates a `Caller`. `made` contains the TTL keys that have already been created. */
function callerOf(connection: HttpConnection, made: Set<string>): Caller {
  const held: string[] = [];
  const ask = async (method: string, target: string, body: Buffer | null, fields = '') => {
    const reply = await connection.request(method, target, body, fields);
    if (reply.status < 300) return reply.body;
    throw new Error(`${method} ${target}: ${reply.status} ${reply.body.toString().slice(0, 300)}`);
  };
  const post = (target: string, text: string) => ask('POST', target, Buffer.from(text));
  const keyTarget = (key: string, parameter: string) => `/v1/kv?key=${encodeURIComponent(key)}&${parameter}`;
  return {
    ...httpKeys(
      () => connection,
      () => connection.close(),
    ),
    async putEach(keys, value) {
      await post('/v1/batch', `[${putRows(keys, value)}]`);
    },
    async putTogether(keys, value) {
      await post('/v1/txn', `{"do":[${putRows(keys, value)}]}`);
    },
    async page(prefix, after, limit) {
      const range = `prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`;
      return countRows(await ask('GET', `/v1/keys?${range}&limit=${limit}`, null));
    },
    async hold(keys) {
      held.push(...keys);
      for (const key of keys.filter((one) => !made.has(one))) {
        await ask('PUT', keyTarget(key, `ttl=${holdSeconds}`), Buffer.from('held'));
        made.add(key);
      }
    },
    async renew(key) {
      await ask('POST', keyTarget(key, `renew=${holdSeconds}`), null, anyVersion);
    },
    async renewAll() {
      const rows = held.map((key) => `{"op":"renew","key":"${key}","ttl":${holdSeconds},"ifMatch":"*"}`);
      await post('/v1/batch', `[${rows.join()}]`);
    },
  };
}

/** Builds JSON put rows by concatenation. The benchmark's keys and values need no escaping. */
function putRows(keys: readonly string[], value: Buffer): string {
  const text = value.toString('latin1');
  return keys.map((key) => `{"op":"put","key":"${key}","value":"${text}"}`).join();
}

function countRows(body: Buffer): number {
  let count = 0;
  for (let at = body.indexOf(rowStart); at >= 0; at = body.indexOf(rowStart, at + rowStart.length))
    count += 1;
  return count;
}
