/**
 * Follows the runbook of KvorumTransactionBlocked on a real cluster whose coordinator partition has no quorum.
 *
 * @level full
 */
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { partitionOf } from '../../../core/ring/hash.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { transactionTotals } from '../../support/transaction-metrics.js';
import { ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

const partitionCount = 32;
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--partitions', String(partitionCount)]);
}, 300_000);

afterAll(() => cluster.stop());

const read = async (url: string) => (await fetch(url)).text();

function keyIn(partition: number): string {
  for (let index = 0; ; index += 1)
    if (partitionOf(Buffer.from(`key-${index}`), partitionCount) === partition) return `key-${index}`;
}

/** Finds a participant that keeps its primary and its quorum if the coordinator partition loses its followers. */
function choosePartitions({ partitions }: RingRecord) {
  for (const [coordinator, { primary, voters }] of partitions.entries()) {
    const followers = voters.map(({ id }) => id).filter((id) => id !== primary.id);
    const participant = partitions.findIndex(
      (other) =>
        other.primary.id === primary.id &&
        other.voters.filter(({ id }) => followers.includes(id)).length === 1,
    );
    if (participant >= 0 && participant < coordinator)
      return { participant, coordinator, primary, followers };
  }
  throw new Error('the ring has no suitable pair of partitions');
}

it('the metrics name a blocked partition and its coordinator, until the coordinator has a quorum again', async () => {
  const ring = JSON.parse(await read(`${cluster.controller}/v1/ring`)) as RingRecord;
  const { participant, coordinator, primary, followers } = choosePartitions(ring);
  const { workers } = await cluster.status();
  const url = workers.find(({ id }) => id === primary.id)?.url ?? '';
  const keys = [participant, coordinator].map(keyIn);
  const pids = await Promise.all(followers.map((id) => cluster.pidOf(id)));

  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  const body = JSON.stringify({ do: keys.map((key) => ({ op: 'put', key, value: 'new' })) });
  expect((await fetch(`${url}/v1/txn`, { method: 'POST', body })).status).toBe(504);
  const series = `kvorum_blocked_partition_seconds{partition="${participant}",coordinator_partition="${coordinator}"}`;
  await until(
    () => `${series}\n${cluster.output}`,
    async () => (await read(`${url}/metrics`)).includes(series),
  );

  for (const pid of pids) process.kill(pid, 'SIGCONT');
  await until('the resolution of the transaction', async (observe) => {
    const scrapes = await Promise.all(workers.map((worker) => read(`${worker.url}/metrics`)));
    const { intents, commitRecords } = observe(transactionTotals(scrapes));
    return intents === 0 && commitRecords === 0;
  });
  await cluster.settled();
  const statuses = await Promise.all(keys.map(async (key) => (await fetch(`${url}/v1/kv/${key}`)).status));
  expect([
    [200, 200],
    [404, 404],
  ]).toContainEqual(statuses);
}, 180_000);
