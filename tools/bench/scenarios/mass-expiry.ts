/** Lets many keys expire at the same time while clients read and write others, and times their removal. */
import { ClosedLoop, type Sample } from '../harness/closed-loop.js';
import { roundRobin, times } from '../harness/indexing.js';
import { Keyspace } from '../harness/keyspace.js';
import { increase, scrape } from '../harness/metrics.js';
import { defineScenario, duration, integer } from '../harness/scenario.js';
import { sum } from '../harness/statistics.js';
import { retry, secondsSince, sleep } from '../harness/timing.js';
import { check, type Row } from '../report/table.js';
import { Cluster } from '../systems/kvorum.js';

const prefix = 'expiring/';
const batchSize = 500;
const baselineSeconds = 5;
/** Time for which the clients continue after the removal, while the tables apply the last deletions. */
const applySeconds = 8;

export const massExpiry = defineScenario({
  name: 'mass-expiry',
  summary: 'removal time and client impact of keys that expire at the same time',
  options: {
    keys: integer('number of expiring keys', 1_000_000),
    valueBytes: integer('size of each value', 256),
    clients: integer('number of clients that read and write other keys', 16),
    expireAfter: duration('time from the start of loading until the keys expire', '4m'),
    timeout: duration('longest wait for the removal', '10m'),
  },
  async run({ keys, valueBytes, clients, expireAfter, timeout }, harness) {
    const { urls, endpoint, processes } = await Cluster.start(harness);
    const others = new Keyspace(2_000);
    await others.preload(endpoint, { clients });
    const expiresAt = performance.now() + expireAfter * 1_000;
    harness.log(`loading ${keys} keys`);
    await loadKeys(urls, keys, 'v'.repeat(valueBytes), expiresAt);
    const loaded = await countKeys(urls);
    harness.log(`the keys expire in ${Math.round(secondsUntil(expiresAt))} s`);
    const loop = await ClosedLoop.start(processes, others.load(endpoint, clients, 0.5));
    await sleep(-secondsSince(expiresAt) - baselineSeconds);
    loop.sample();
    const metrics = await scrape(urls);
    await sleep(-secondsSince(expiresAt));
    const before = loop.sample();
    // A count reads every key, which would disturb the clients.
    const hasKeys = async () => (await list<{ keys: object[] }>(urls, 'limit=1')).keys.length > 0;
    while (secondsSince(expiresAt) < timeout && (await hasKeys())) await sleep(0.5);
    const seconds = secondsSince(expiresAt);
    const during = loop.sample();
    await sleep(applySeconds);
    await loop.stop();
    const after = loop.sample();
    const epochs = increase(metrics, await scrape(urls), 'kvorum_epochs_started_total');
    const targets = [
      check('keys before the expiry', loaded, { atLeast: keys }),
      check('keys left', await countKeys(urls), { atMost: 0 }),
      check('failed requests', during.failed + after.failed, { atMost: 0 }),
      check('failovers', sum([...epochs.values()]), { atMost: 0 }),
    ];
    return {
      tables: [
        { title: 'Removal', rows: [{ keys, seconds, 'keys/s': keys / seconds }] },
        { title: 'Clients', rows: Object.entries({ before, during, after }).map(phaseRow) },
        { title: 'Targets', rows: targets },
      ],
    };
  },
});

/** Returns the seconds until `expiresAt`. Throws if too few remain to measure the baseline. */
function secondsUntil(expiresAt: number): number {
  const seconds = -secondsSince(expiresAt);
  if (seconds < baselineSeconds) throw new Error('Loading the keys took too long. Increase --expire-after.');
  return seconds;
}

/** Writes keys that expire at `expiresAt`, a reading of `performance.now()`, plus the latency of their write. */
async function loadKeys(urls: URL[], count: number, value: string, expiresAt: number): Promise<void> {
  let next = 0;
  const runClient = async (client: number) => {
    while (next < count) {
      const keys = times(Math.min(batchSize, count - next), () => `${prefix}${next++}`);
      await retry(async () => {
        const ttl = secondsUntil(expiresAt);
        const body = JSON.stringify(keys.map((key) => ({ op: 'put', key, value, ttl })));
        const response = await fetch(new URL('/v1/batch', roundRobin(urls, client)), {
          method: 'POST',
          body,
        });
        const text = await response.text();
        if (!response.ok || /"status":[45]/.test(text))
          throw new Error(`a batch failed: ${text.slice(0, 300)}`);
      });
    }
  };
  await Promise.all(times(8, runClient));
}

async function list<Body>(urls: URL[], query: string): Promise<Body> {
  const response = await fetch(new URL(`/v1/keys?prefix=${prefix}&${query}`, urls[0]));
  if (!response.ok) throw new Error(`a listing returned ${response.status}: ${await response.text()}`);
  return (await response.json()) as Body;
}

async function countKeys(urls: URL[]): Promise<number> {
  return (await list<{ count: number }>(urls, 'count=true')).count;
}

function phaseRow([phase, { perSecond, p50Ms, p99Ms, failed, firstError }]: [string, Sample]): Row {
  return { phase, 'ops/s': perSecond, 'p50 ms': p50Ms, 'p99 ms': p99Ms, failed, error: firstError };
}
