/**
 * Tests the benchmark's clients against real instances of the compared systems. The load generator implements
 * their protocols itself, so a bug in it would invalidate the comparison.
 *
 * @level nightly
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import type { Comparison } from '../../../tools/bench/comparison/results.js';
import { Harness } from '../../../tools/bench/harness/harness.js';
import { retry } from '../../../tools/bench/harness/timing.js';
import { Keyspace } from '../../../tools/bench/harness/keyspace.js';
import { compare, parseRows } from '../../../tools/bench/scenarios/compare.js';
import { throughput, type Measurement } from '../../../tools/bench/scenarios/throughput.js';
import { etcd } from '../../../tools/bench/systems/etcd.js';
import { kvorum, kvorumTls } from '../../../tools/bench/systems/kvorum.js';
import { redis } from '../../../tools/bench/systems/redis.js';
import { installedVersion, type RunningSystem } from '../../../tools/bench/systems/system.js';
import { freePorts } from '../../system/harness/free-ports.js';
import { itIf, itWith } from '../../support/conditional-tests.js';

jest.setTimeout(600_000);

const installed = [etcd, redis].filter((system) => installedVersion(system) !== null);
const createHarness = async () => new Harness(await freePorts(40), () => undefined);

describe.each([kvorum, kvorumTls, etcd, redis])('$name', (system) => {
  const test = itIf(system.requires === null || installed.includes(system));
  let harness: Harness;
  let running: RunningSystem;

  beforeAll(async () => {
    harness = await createHarness();
    running = await system.start(harness, harness.port);
  });
  afterAll(() => harness.close());

  test('the benchmarked system exposes the endpoints that it declares', () => {
    expect(running.endpoints.map(({ name }) => name)).toEqual(system.endpoints);
  });

  test('the benchmarked system returns a value written through one endpoint on every endpoint', async () => {
    for (const endpoint of running.endpoints) {
      const writer = await endpoint.connect(0);
      const large = Buffer.alloc(50_000, endpoint.name);
      await writer.put('key/large', large);
      await writer.put('key/small', Buffer.from('s'));
      await writer.put('key/small', Buffer.from('replaced'));
      for (const other of running.endpoints) {
        const reader = await other.connect(1);
        expect((await reader.get('key/large'))?.equals(large)).toBe(true);
        expect((await reader.get('key/small'))?.toString()).toBe('replaced');
        expect(await reader.get('key/absent')).toBeNull();
        reader.close();
      }
      writer.close();
    }
  });

  test('benchmark verification detects a value that another client has overwritten', async () => {
    for (const endpoint of running.endpoints) {
      const connection = await endpoint.connect(0);
      const keyspace = new Keyspace(20, 64);
      const write = keyspace.writer(connection);
      for (let index = 0; index < 20; index += 2) await write(index);
      expect(await keyspace.verify(endpoint, 20)).toBe(10);
      await connection.put(keyspace.key(4), Buffer.alloc(64));
      await expect(keyspace.verify(endpoint, 20)).rejects.toThrow('does not have the value');
      connection.close();
    }
  });

  test('the benchmark measures all processes of the system', () => {
    expect(running.processes.pids().length).toBeGreaterThanOrEqual(3);
    expect(running.processes.residentMegabytes()).toBeGreaterThan(1);
  });

  test('the benchmark does not count a rejected write as successful', async () => {
    // Redis accepts any key, so its replicas are killed to leave the write unacknowledged.
    if (system === redis) {
      for (const replica of running.processes.pids().slice(1, 3)) process.kill(replica, 'SIGKILL');
      await retry(() => expect(running.processes.pids()).toHaveLength(1));
    }
    for (const endpoint of running.endpoints) {
      const connection = await endpoint.connect(0);
      await expect(connection.put(system === redis ? 'key' : '', Buffer.from('v'))).rejects.toThrow();
      connection.close();
    }
  });
});

it('a short run of the throughput benchmark produces complete results and counts at least two fsyncs per write', async () => {
  const harness = await createHarness();
  const durations = { duration: 0, warmUp: 0, settle: 0, idle: 0.2 };
  const options = { ...durations, against: installed, tls: false, clients: [1], rounds: 1, keys: 64 };
  const { tables, samples } = await throughput.run(options, harness).finally(() => harness.close());
  const measurements = samples as Measurement[];
  expect(new Set(measurements.map(({ endpoint }) => endpoint))).toEqual(
    new Set([
      'kvorum',
      'kvorum-primary',
      ...installed.flatMap(({ name }) => (name === 'etcd' ? [name, 'etcd-any'] : name)),
    ]),
  );
  for (const { operations, firstError, p50Ms, generatorCpuMicros } of measurements) {
    expect(firstError).toBeNull();
    expect(Math.min(operations, p50Ms, generatorCpuMicros)).toBeGreaterThan(0);
  }
  const systems = tables.find(({ title }) => title === 'Systems')?.rows ?? [];
  expect(systems.length).toBeGreaterThan(installed.length);
  for (const row of systems) {
    expect(row['keys verified']).toBeGreaterThan(0);
    expect(row['idle CPU %']).toBeGreaterThanOrEqual(0);
    const syncs = row['syncs per write, by process'];
    // The cell is empty without strace. With one sequential client, each write is synced on at least two disks.
    if (typeof syncs !== 'string') continue;
    expect(syncs.split(' + ').reduce((total, count) => total + Number(count), 0)).toBeGreaterThan(1.99);
  }
});

itWith('etcd')('a short run of the comparison measures both sides of every benchmark', async () => {
  const harness = await createHarness();
  const sizes = { keys: 2_000, largeKeys: 2_000, workers: 3, watchers: 50 };
  // The results are not evaluated, so any etcd version and any baseline revision will do.
  const peers = { allowOldEtcd: true, baseline: 'HEAD' };
  const durations = { rounds: 1, duration: 0.3, warmUp: 0, isolationDuration: 1 };
  const options = { ...peers, ...durations, ...sizes, rows: parseRows('all') };
  const { samples } = await compare.run(options, harness).finally(() => harness.close());
  expect(samples).toHaveLength(options.rows.length);
  const isMeasured = ({ own, reference, leader = reference }: Comparison) =>
    [own, reference, leader].every(([reading]) => Number.isFinite(reading?.value));
  expect((samples as Comparison[]).filter((comparison) => !isMeasured(comparison))).toEqual([]);
});
