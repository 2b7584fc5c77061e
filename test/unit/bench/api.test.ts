/** Tests how the API scenario compares its results with etcd. */
import { expect, it } from '@jest/globals';
import { compare, type Measurement, type Metric } from '../../../tools/bench/scenarios/api.js';

function measurements(system: string, values: number[]): Measurement[] {
  return values.map((value) => ({ system, metric: 'call', value, cpuMicros: value * 2, failed: 0 }));
}

function row(unit: Metric['unit'], own: number[], other: number[], ...more: Measurement[]) {
  const samples = [...measurements('Kvorum', own), ...measurements('etcd', other), ...more];
  return compare({ name: 'call', unit, target: 2 }, samples);
}

it('the API benchmark reports a ratio above 1 when Kvorum is better, for every unit', () => {
  expect(row('ops/s', [200, 300, 100], [100, 100, 100])).toMatchObject({
    measured: { median: 2, min: 1, max: 3 },
    'CPU ratio': { median: 0.5 },
    result: 'met',
    errors: '',
  });
  expect(row('ms', [2], [3])).toMatchObject({ measured: { median: 1.5 }, result: 'MISSED' });
  expect(row('KB', [10], [40])).toMatchObject({ measured: { median: 4 }, result: 'met' });
});

it('the API benchmark marks a performance goal as missed and shows the error if a system produced no result', () => {
  const failed = row('ops/s', [], [100], { system: 'Kvorum', metric: 'call', error: 'rejected' });
  expect(failed).toMatchObject({ measured: null, result: 'MISSED', errors: 'Kvorum: rejected' });
});

it('the API benchmark reports the number of failed requests of each system', () => {
  const { errors } = row('ops/s', [100], [], { system: 'etcd', metric: 'call', value: 1, failed: 3 });
  expect(errors).toBe('etcd: 3 failed');
});
