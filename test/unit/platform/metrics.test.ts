import { describe, expect, it } from '@jest/globals';
import { BucketHistogram } from '../../../core/histogram.js';
import { workerMetricDeclarations } from '../../../node/telemetry/metrics/worker-metrics.js';
import { controllerMetricDeclarations } from '../../../operator/metrics/controller-metrics.js';
import { counter, gauge, histogram, perPartition } from '../../../platform/metrics/metric-declarations.js';
import { Metrics } from '../../../platform/metrics/metrics.js';

describe('BucketHistogram', () => {
  it('counts values in cumulative buckets with inclusive upper bounds', () => {
    const distribution = new BucketHistogram([1, 5]);
    for (const value of [0.5, 1, 3, 5, 6]) distribution.record(value);
    distribution.record(2, 10);
    expect(distribution.cumulative()).toEqual([2, 14, 15]);
    expect(distribution.count).toBe(15);
    expect(distribution.sum).toBe(35.5);
  });

  it('can be stored at an offset in shared memory', () => {
    const bytes = BucketHistogram.bytesFor([1]);
    const memory = new SharedArrayBuffer(2 * bytes);
    new BucketHistogram([1], memory, bytes).record(0.5);
    expect(new BucketHistogram([1], memory, bytes).cumulative()).toEqual([1, 1]);
    expect(new BucketHistogram([1], memory, 0).count).toBe(0);
  });
});

describe('Metrics', () => {
  it('initializes all series with known labels to 0', async () => {
    const metrics = new Metrics();
    const tries = metrics.counter(counter('kvorum_tries_total', 'Tries.', { result: ['good', 'bad'] }));
    metrics.gauge(gauge('kvorum_depth', 'Depth.', { of: ['sea', 'well'] }), () => [[{ of: 'sea' }, 42]]);
    metrics.total(counter('kvorum_drops_total', 'Drops.'), () => 7);
    tries.add({ result: 'bad' }, 2);
    const text = await metrics.text();
    expect(text).toContain('kvorum_tries_total{result="good"} 0');
    expect(text).toContain('kvorum_tries_total{result="bad"} 2');
    expect(text).toContain('kvorum_depth{of="sea"} 42\nkvorum_depth{of="well"} 0');
    expect(text).toContain('# TYPE kvorum_drops_total counter\nkvorum_drops_total 7');
  });

  it('exports a BucketHistogram in the Prometheus text format', async () => {
    const metrics = new Metrics();
    const short = new BucketHistogram([0.1, 1]);
    const declaration = histogram('kvorum_wait_seconds', 'Waits.', [0.1, 1], { kind: ['short', 'long'] });
    metrics.histogram(declaration, () => [[{ kind: 'short' }, short]]);
    short.record(0.5);
    short.record(3);
    const lines = (await metrics.text()).trim().split('\n');
    expect(lines).toEqual([
      '# HELP kvorum_wait_seconds Waits.',
      '# TYPE kvorum_wait_seconds histogram',
      'kvorum_wait_seconds_bucket{kind="short",le="0.1"} 0',
      'kvorum_wait_seconds_bucket{kind="short",le="1"} 1',
      'kvorum_wait_seconds_bucket{kind="short",le="+Inf"} 2',
      'kvorum_wait_seconds_sum{kind="short"} 3.5',
      'kvorum_wait_seconds_count{kind="short"} 2',
      'kvorum_wait_seconds_bucket{kind="long",le="0.1"} 0',
      'kvorum_wait_seconds_bucket{kind="long",le="1"} 0',
      'kvorum_wait_seconds_bucket{kind="long",le="+Inf"} 0',
      'kvorum_wait_seconds_sum{kind="long"} 0',
      'kvorum_wait_seconds_count{kind="long"} 0',
    ]);
  });

  it('drops a series that is no longer reported', async () => {
    const metrics = new Metrics();
    let workers = ['w1', 'w2'];
    metrics.gauge(gauge('kvorum_age', 'Age.', { worker: [] }), () =>
      workers.map((worker) => [{ worker }, 1] as const),
    );
    expect(await metrics.text()).toContain('kvorum_age{worker="w2"} 1');
    workers = ['w1'];
    expect(await metrics.text()).not.toContain('w2');
  });

  it('exports per-partition series only if they are enabled', async () => {
    const declaration = perPartition(gauge('kvorum_partition_size', 'Size.'));
    const read = () => [[{ partition: '7' }, 3] as const];
    for (const requested of [false, true]) {
      const metrics = new Metrics({ perPartition: requested });
      metrics.gauge(declaration, read);
      expect((await metrics.text()).includes('kvorum_partition_size{partition="7"} 3')).toBe(requested);
    }
  });
});

describe.each([
  ['worker', workerMetricDeclarations],
  ['controller', controllerMetricDeclarations],
])('the metric declarations of the %s', (_program, declarations) => {
  it('all declared metrics have unique names that follow the Prometheus conventions', () => {
    const names = declarations.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    for (const { name, type } of declarations) {
      expect(name).toMatch(/^kvorum_[a-z]+(_[a-z]+)*$/);
      expect([name, name.endsWith('_total')]).toEqual([name, type === 'counter']);
      expect(name).not.toMatch(/_(ms|milliseconds|kb|mb|percent)(_|$)/);
    }
  });

  it('every declared metric has a full sentence as its help text', () => {
    for (const { name, help } of declarations)
      expect([name, help]).toEqual([name, expect.stringMatching(/^.{20,}\.$/)]);
  });

  it('every declared histogram has buckets in ascending order', () => {
    for (const declaration of declarations) {
      if (declaration.type !== 'histogram') continue;
      expect([...declaration.buckets]).toEqual([...declaration.buckets].sort((a, b) => a - b));
    }
  });
});
