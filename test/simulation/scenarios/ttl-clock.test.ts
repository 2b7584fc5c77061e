/**
 * TTLs and job claims in an otherwise idle partition, on a simulated cluster with simulated time.
 *
 * @level gate
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import {
  resultsOfType,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction-operations.js';
import {
  decodeTransactionResult,
  encodeTransaction,
  type TransactionResult,
} from '../../../core/protocol/model/transaction.js';
import { op } from '../../support/operations.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

const ttlMs = 120_000;
const key = Buffer.from('{t}/');
let scenario: ScenarioCluster;

afterEach(() => scenario.end());

function run(...commands: string[]): void {
  for (const command of commands) expect(scenario.execute(command).join()).not.toContain('not recovered');
}

function claim(durationMs: number) {
  return resultsOfType('claim', transact([op('claim', key, { durationMs })]).results)[0]?.job ?? null;
}

function transact(operations: TransactionOperation[], reads: Uint8Array[] = []): TransactionResult {
  const value = encodeTransaction({ conditions: [], operations, reads });
  const precondition = { type: 'none', versions: null } as const;
  const write = {
    type: 'transaction',
    key,
    value,
    contentType: '',
    precondition,
    idempotencyKey: '',
  } as const;
  const outcomes: WriteOutcome[] = [];
  const worker = present(scenario.cluster.nodes.find((node) => node.run !== null)?.run);
  worker.process.enter(() => worker.gateway.write(write, (outcome) => outcomes.push(outcome)));
  while (outcomes.length === 0) run('run 5');
  const outcome = present(outcomes[0]);
  if (outcome.type !== 'applied' && outcome.type !== 'unchanged') throw new Error(JSON.stringify(outcome));
  return decodeTransactionResult(present(outcome.result));
}

const timers = {
  TTL: {
    start: () => transact([op('put', key, { ttlMs })]),
    hasExpired: () => transact([], [key]).rows[0]?.version === null,
  },
  'job claim': {
    start: () => [transact([op('enqueue', key)]), claim(ttlMs)],
    hasExpired: () => claim(ttlMs) !== null,
  },
};

const eachWorker = (commands: (n: number) => string[]) => [1, 2, 3].flatMap(commands);
const restarts: [title: string, workers: number, commands: string[], maxDelayMs: number][] = [
  [
    'a graceful rolling restart',
    3,
    eachWorker((n) => [`leave ${n}`, 'run 1000', `crash ${n}`, `start ${n}`, 'recovered']),
    3_000,
  ],
  [
    'a crash of each worker in turn',
    3,
    eachWorker((n) => [`crash ${n}`, 'run 2000', `start ${n}`, 'recovered']),
    3_000,
  ],
  [
    'the loss of each disk in turn',
    3,
    eachWorker((n) => [`wipe ${n}`, `start ${n}`, 'run 500', 'recovered']),
    3_000,
  ],
  ['a power loss of all workers', 3, ['power 1 2 3', 'start 1 2 3', 'recovered'], 7_000],
  ['a restart of the only worker', 1, ['crash 1', 'start 1', 'recovered'], 7_000],
];

describe.each(Object.entries(timers))('a %s', (_, { start, hasExpired }) => {
  it.each(restarts)('is neither shortened nor reset by %s', (_title, workers, commands, maxDelayMs) => {
    scenario = new ScenarioCluster();
    run(`cluster workers=${workers} factor=${workers}`);
    const expiresAt = scenario.cluster.scheduler.now + ttlMs;
    start();
    run('run 44000', ...commands);
    run(`run ${expiresAt - scenario.cluster.scheduler.now - 200}`);
    expect(hasExpired()).toBe(false);
    run(`run ${maxDelayMs}`);
    expect(hasExpired()).toBe(true);
  });
});

it.each(restarts)('the attempt count of a job survives %s', (_title, workers, commands) => {
  scenario = new ScenarioCluster();
  run(`cluster workers=${workers} factor=${workers}`);
  transact([op('enqueue', key)]);
  const crashingConsumer = () => {
    const attempt = claim(100)?.attempt;
    run('run 3000');
    return attempt;
  };
  const before = [crashingConsumer(), crashingConsumer()];
  run(...commands);
  const after = Array.from({ length: 4 }, crashingConsumer);
  expect([...before, ...after]).toEqual([1, 2, 3, 4, 5, undefined]);
});

it('an idle partition appends nothing to its log after all its TTLs have expired', () => {
  scenario = new ScenarioCluster();
  run('cluster workers=3');
  timers.TTL.start();
  run(`run ${ttlMs + 1_000}`);
  const positions = scenario.execute('status');
  run('run 60000');
  expect(scenario.execute('status')).toEqual(positions);
});
