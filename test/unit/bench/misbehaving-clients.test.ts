/**
 * Tests the pass criteria of the scenario with misbehaving clients.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { Responses } from '../../../tools/bench/harness/open-loop.js';
import { evaluate, type Impact } from '../../../tools/bench/scenarios/misbehaving-clients.js';
import { workerMemoryLimitMegabytes } from '../../../tools/bench/systems/kvorum.js';

const series = {
  'partition failovers': 'kvorum_controller_reconfigurations_total{kind="failover"}',
  'suspected workers': 'kvorum_controller_workers_suspected_total',
  'peer connections closed by a full send queue': 'kvorum_peer_connections_closed_total{reason="queue_full"}',
  'rejections without the name of a limit': 'kvorum_rejections_total{limit="other"}',
};
const types = Object.values(series)
  .map((name) => `# TYPE ${name.replace(/\{.*/, '')} counter\n`)
  .join('');

function responses(status: number): Responses {
  const recorded = new Responses();
  recorded.add(status, 1);
  return recorded;
}

function missedTargets(changes: Partial<Impact>) {
  const harmless: Impact = {
    ...{ exitedProcesses: 0, client: responses(200), probes: responses(200) },
    counts: { pipelining: { 429: 5, closed: 1 } },
    metrics: [types, `${types}kvorum_rejections_total{limit="lock_queue"} 5`],
  };
  return evaluate({ ...harmless, ...changes })
    .filter(({ result }) => result === 'MISSED')
    .map(({ metric }) => metric);
}

it('the misbehaving-client benchmark passes if only the misbehaving clients are rejected', () => {
  expect(missedTargets({})).toEqual([]);
});

it.each([0, 429, 503])(
  'the misbehaving-client benchmark fails if a client or a probe gets status %i',
  (status) => {
    expect(missedTargets({ client: responses(status) })).toEqual(['errors of the well-behaved client']);
    expect(missedTargets({ probes: responses(status) })).toEqual(['failed probes']);
  },
);

it.each(Object.entries(series))('the misbehaving-client benchmark fails on %s', (target, name) => {
  expect(missedTargets({ metrics: [types, `${types}${name} 1`] })).toEqual([target]);
});

it('the misbehaving-client benchmark fails if a process exits or a response is defective', () => {
  expect(missedTargets({ exitedProcesses: 1 })).toEqual(['killed processes']);
  expect(missedTargets({ counts: { pipelining: { defect: 1 } } })).toHaveLength(1);
});

it('the benchmarks read the memory limit of a worker from the Helm chart', () => {
  expect(workerMemoryLimitMegabytes()).toBeGreaterThanOrEqual(256);
});
