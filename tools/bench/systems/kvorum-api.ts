/** Multi-key, watch and TTL operations for Kvorum. Uses the REST API as a generic HTTP client would. */
import type { Harness } from '../harness/harness.js';
import { roundRobin, times } from '../harness/indexing.js';
import { retry } from '../harness/timing.js';
import { EventConnection } from '../wire/event-connection.js';
import { HttpConnection } from '../wire/http-connection.js';
import { Cluster, keyValueConnection } from './kvorum.js';
import type { Api, ApiConnection } from './system.js';

const rowStart = Buffer.from('{"key":');
const batchSize = 500;

export function kvorumApi({ processes, urls }: Cluster): Api {
  return {
    name: 'Kvorum',
    processes,
    connect: async (client) => apiConnection(await HttpConnection.open(roundRobin(urls, client))),
    watch(client, { key, isPrefix }, onEvents) {
      const target = `/v1/watch?${isPrefix ? 'prefix' : 'key'}=${encodeURIComponent(key)}`;
      return retry(() => EventConnection.open(roundRobin(urls, client), target, onEvents));
    },
  };
}

/**
 * Starts a cluster that contains `keys` keys. The cluster is restarted after loading them, so that the memory
 * used by the load does not affect later measurements.
 */
export async function startLoadedCluster(
  harness: Harness,
  keys: number,
  valueBytes: number,
): Promise<Cluster> {
  harness.log(`loading ${keys} keys`);
  const cluster = await Cluster.start(harness);
  const value = Buffer.alloc(valueBytes, 'v');
  let next = 0;
  const runClient = async (client: number) => {
    const connection = await kvorumApi(cluster).connect(client);
    while (next < keys) {
      const batch = times(Math.min(batchSize, keys - next), () => `load/${String(next++).padStart(19, '0')}`);
      await retry(() => connection.putBatch(batch, value));
    }
    connection.close();
  };
  await Promise.all(times(8, runClient));
  await cluster.processes.stop();
  return Cluster.start(harness);
}

function apiConnection(connection: HttpConnection): ApiConnection {
  const request = async (method: string, target: string, body: Buffer | null, headers = '') => {
    const response = await connection.request(method, target, body, headers);
    if (response.status < 300) return response.body;
    throw new Error(
      `${method} ${target} returned ${response.status}: ${response.body.toString('utf8', 0, 300)}`,
    );
  };
  const post = async (target: string, json: string) => {
    await request('POST', target, Buffer.from(json));
  };
  const putBatch: ApiConnection['putBatch'] = (keys, value) =>
    post('/v1/batch', operations('put', keys, valueField(value)));
  return {
    ...keyValueConnection([connection], () => connection),
    putBatch,
    load: putBatch,
    putTransaction: (keys, value) => post('/v1/txn', `{"do":${operations('put', keys, valueField(value))}}`),
    async putWithTtl(key, value, ttl) {
      await request('PUT', `/v1/kv/${key}?ttl=${ttl}`, value);
    },
    async list(prefix, after, limit) {
      const range = `prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`;
      return countRows(await request('GET', `/v1/keys?${range}&limit=${limit}`, null));
    },
    async scan(start, end, limit) {
      const range = `start=${encodeURIComponent(start)}&end=${encodeURIComponent(end)}`;
      return countRows(await request('GET', `/v1/keys?${range}&limit=${limit}&values=true`, null));
    },
    async renew(keys, ttl) {
      if (keys.length > 1) return post('/v1/batch', operations('renew', keys, `"ttl":${ttl},"ifMatch":"*"`));
      const target = `/v1/kv?key=${encodeURIComponent(keys.join())}&renew=${ttl}`;
      await request('POST', target, null, 'If-Match: *\r\n');
    },
  };
}

/** Builds a JSON array of operations by concatenation. The benchmark's keys and values need no escaping. */
function operations(op: string, keys: readonly string[], fields: string): string {
  return `[${keys.map((key) => `{"op":"${op}","key":"${key}",${fields}}`).join()}]`;
}

function valueField(value: Buffer): string {
  return `"value":"${value.toString('latin1')}"`;
}

function countRows(body: Buffer): number {
  let count = 0;
  for (let at = body.indexOf(rowStart); at >= 0; at = body.indexOf(rowStart, at + rowStart.length))
    count += 1;
  return count;
}
