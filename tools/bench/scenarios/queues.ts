/** Measures claims next to many delayed jobs, and transactions that enqueue a job. */
import { partitionOf } from '../../../core/ring/hash.js';
import { measure } from '../harness/closed-loop.js';
import type { Harness } from '../harness/harness.js';
import { roundRobin, times } from '../harness/indexing.js';
import { defineScenario, duration, integer, type OptionValues } from '../harness/scenario.js';
import { summarize } from '../harness/statistics.js';
import { retry } from '../harness/timing.js';
import { check } from '../report/table.js';
import { Cluster, getJson } from '../systems/kvorum.js';
import { HttpConnection } from '../wire/http-connection.js';

type Step = (connection: HttpConnection) => Promise<unknown>;

const value = 'v'.repeat(100);
const jobsPerTransaction = 500;
const loadOptions = {
  clients: integer('number of clients', 32),
  rounds: integer('number of rounds', 5),
  duration: duration('duration of each measurement', '5s'),
};

export const claims = defineScenario({
  name: 'claims',
  summary: 'claim rate next to many delayed jobs',
  options: { delayed: integer('number of delayed jobs', 1_000_000), ...loadOptions },
  async run(options, harness) {
    const cluster = await Cluster.start(harness);
    const primaries = await cluster.primaries();
    // The queues have the same primary, but only one partition contains delayed jobs.
    const crowded = queueIn(0, primaries.length);
    const normal = queueIn(primaries.lastIndexOf(roundRobin(primaries, 0)), primaries.length);
    harness.log(`enqueuing ${options.delayed} delayed jobs`);
    await enqueueDelayed(cluster, crowded, options.delayed);
    harness.logRow(
      await getJson<Record<string, number>>(roundRobin(cluster.urls, 0), `/v1/queue?prefix=${crowded}`),
    );
    const ratio = await compareRates(harness, cluster, options, processJob(crowded), processJob(normal));
    const rows = [
      check(`jobs per second, with ÷ without ${options.delayed} delayed jobs`, ratio, { atLeast: 0.8 }),
    ];
    return { tables: [{ title: 'Enqueue, claim and complete', rows }] };
  },
});

export const outbox = defineScenario({
  name: 'outbox',
  summary: 'rate of cross-partition transactions that enqueue a job',
  options: {
    queues: integer('number of queues, spread from the first partition to the last', 3, 2),
    ...loadOptions,
  },
  async run(options, harness) {
    const cluster = await Cluster.start(harness);
    const { length: partitionCount } = await cluster.primaries();
    let orders = 0;
    const placeOrder =
      (op: 'enqueue' | 'put', queue: string): Step =>
      (connection) => {
        orders += 1;
        return transact(connection, [
          { op: 'put', key: `orders/${orders}`, value },
          { op: 'put', key: `references/${orders}`, value },
          { op, key: op === 'put' ? `${queue}order-${orders}` : queue, value },
        ]);
      };
    const rows = [];
    for (let index = 0; index < options.queues; index += 1) {
      const partition = Math.round((index * (partitionCount - 1)) / (options.queues - 1));
      const queue = queueIn(partition, partitionCount);
      harness.log(`queue in partition ${partition}`);
      const ratio = await compareRates(
        harness,
        cluster,
        options,
        placeOrder('enqueue', queue),
        placeOrder('put', queue),
      );
      rows.push(
        check(`transactions per second, enqueue ÷ put in partition ${partition}`, ratio, { atLeast: 0.7 }),
      );
    }
    return { tables: [{ title: 'Outbox transactions', rows }] };
  },
});

/** Returns the rate of `subject` divided by that of `control`. Their order alternates, and round 0 is a warm-up. */
async function compareRates(
  harness: Harness,
  cluster: Cluster,
  options: OptionValues<typeof loadOptions>,
  subject: Step,
  control: Step,
) {
  const rateOf = async (step: Step) => {
    const load = {
      clients: options.clients,
      connect: (client: number) => HttpConnection.open(roundRobin(cluster.urls, client)),
      prepare: (connection: HttpConnection) => async () => {
        await step(connection);
      },
    };
    const { perSecond, failed, firstError } = await measure(cluster.processes, load, options.duration);
    if (firstError === null) return perSecond;
    const degraded = JSON.stringify(harness.evictionTable().rows);
    throw new Error(`${failed} requests failed: ${firstError}. Degraded workers: ${degraded}`);
  };
  const ratios = [];
  for (let round = 0; round <= options.rounds; round += 1) {
    const earlier = round % 2 === 0 ? await rateOf(control) : null;
    const rate = await rateOf(subject);
    const controlRate = earlier ?? (await rateOf(control));
    harness.logRow({ round, 'per second': rate, 'control per second': controlRate });
    if (round > 0) ratios.push(rate / controlRate);
  }
  return summarize(ratios);
}

function queueIn(partition: number, partitionCount: number): string {
  for (let tag = 0; ; tag += 1) {
    const queue = `{queue-${tag}}/`;
    if (partitionOf(Buffer.from(queue), partitionCount) === partition) return queue;
  }
}

async function enqueueDelayed(cluster: Cluster, queue: string, count: number): Promise<void> {
  const connection = await HttpConnection.open(roundRobin(cluster.urls, 0));
  const job = { op: 'enqueue', key: queue, value, delay: 86_400 };
  for (let left = count; left > 0; left -= jobsPerTransaction) {
    const jobs = times(Math.min(left, jobsPerTransaction), () => job);
    await retry(() => transact(connection, jobs));
  }
  connection.close();
}

function processJob(queue: string): Step {
  return async (connection) => {
    await send(connection, 'POST', `/v1/kv?key=${queue}&enqueue`, Buffer.from(value));
    const job = await send(connection, 'POST', `/v1/claim?prefix=${queue}`);
    const { key, version } = JSON.parse(job) as { key: string; version: string };
    await send(connection, 'DELETE', `/v1/kv?key=${key}`, null, `If-Match: "${version}"\r\n`);
  };
}

function transact(connection: HttpConnection, writes: object[]): Promise<string> {
  return send(connection, 'POST', '/v1/txn', Buffer.from(JSON.stringify({ do: writes })));
}

async function send(
  connection: HttpConnection,
  ...request: Parameters<HttpConnection['request']>
): Promise<string> {
  const { status, body } = await connection.request(...request);
  if (status >= 300) throw new Error(`${request[1]} returned ${status}: ${body.toString('utf8', 0, 300)}`);
  return body.toString();
}
