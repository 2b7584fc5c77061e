/** Tests the pass criteria of the scenario with misbehaving clients. */
import { expect, it } from '@jest/globals';
import { Responses } from '../../../tools/bench/harness/open-loop.js';
import { evaluate, type Impact } from '../../../tools/bench/scenarios/misbehaving-clients.js';
import { workerMemoryLimitMegabytes } from '../../../tools/bench/systems/kvorum.js';

const limitMegabytes = 1_000;

function responses(ms: number, lastStatus = 200): Responses {
  const recorded = new Responses();
  for (let count = 1; count <= 100; count += 1) recorded.add(count === 100 ? lastStatus : 200, ms);
  return recorded;
}

function missedTargets(changes: Partial<Impact>, misbehaving = responses(29)) {
  const harmless = {
    failovers: 0,
    closedConnections: new Map([['replaced', 1]]),
    peakMegabytes: [limitMegabytes],
  };
  return evaluate(misbehaving, responses(10), { ...harmless, ...changes }, limitMegabytes)
    .filter(({ result }) => result === 'MISSED')
    .map(({ metric }) => metric);
}

it('the misbehaving-client benchmark passes if other clients are moderately slower or receive 429', () => {
  expect(missedTargets({})).toEqual([]);
  expect(missedTargets({}, responses(29, 429))).toEqual([]);
});

it('the misbehaving-client benchmark fails if other clients receive other errors or no response, or are slowed down too much', () => {
  expect(missedTargets({}, responses(29, 504))).toEqual(['errors other than 429']);
  expect(missedTargets({}, responses(29, 0))).toEqual(['errors other than 429']);
  expect(missedTargets({}, responses(51))).toEqual(['p99, misbehaving ÷ baseline load']);
});

it('the misbehaving-client benchmark fails on a failover, a dropped connection, excess memory or a restart', () => {
  expect(missedTargets({ failovers: 1 })).toEqual(['partition failovers']);
  expect(missedTargets({ closedConnections: new Map([['queue_full', 1]]) })).toEqual([
    'peer connections closed by a full send queue',
  ]);
  expect(missedTargets({ peakMegabytes: [limitMegabytes + 1] })).toEqual(['peak worker memory, MB']);
  expect(missedTargets({ peakMegabytes: [1, 0] })).toEqual(['worker restarts']);
});

it('the misbehaving-client benchmark reads the memory limit of a worker from the Helm chart', () => {
  expect(workerMemoryLimitMegabytes()).toBeGreaterThanOrEqual(256);
});
