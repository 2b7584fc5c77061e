/**
 * Scripted executions of the cross-partition transaction protocol. Each one must pass, and must fail when any of
 * the safety rules that it lists is disabled.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import { disableRule, enableAllRules, type SafetyRuleName } from '../../../core/safety-rules.js';
import { present } from '../../simulation/present.js';
import { absent, add, bytes, keyIn, put, text, TransactionCluster } from './transaction-cluster.js';
import { writePauseMs } from '../../../core/backup/consistent-cut.js';

let cluster: TransactionCluster;
/** Keys in the low, the middle and the high partition. */
let [a, m, z] = ['', '', ''];

beforeEach(() => {
  cluster = new TransactionCluster();
  [a, m, z] = [keyIn(cluster.low), keyIn(cluster.middle), keyIn(cluster.high)];
});
afterEach(() => {
  enableAllRules();
  cluster.scenario.end();
});

function scenario(title: string, rules: SafetyRuleName[], run: () => void): void {
  describe(title, () => {
    it('holds', run);
    it.each(rules)('is violated without %s', (rule) => {
      disableRule(rule);
      expect(run).toThrow();
    });
  });
}

const transfer = (idempotencyKey = '') =>
  cluster.transact({ operations: [add(a, -1), add(z, 1)], idempotencyKey });

function expectOneTransfer(): void {
  expect(cluster.values(a, z)).toEqual(['-1', '1']);
  expect(cluster.leftovers()).toEqual([]);
}

scenario('a participant does not vote before its intent is committed', ['vote-after-intent-commit'], () => {
  const commits = cluster.hold('ack', cluster.low);
  const call = transfer();
  expect(cluster.seen('txnVote')).toEqual([]);
  commits.release();
  expect(cluster.finish(call).type).toBe('applied');
  expectOneTransfer();
});

scenario(
  'requests for the keys of an undecided transaction wait',
  [
    'reads-wait-for-locks',
    'writes-wait-for-locks',
    'lists-wait-for-locks',
    'prepare-locks-read-keys',
    'inquiry-waits-for-attempt',
  ],
  () => {
    const checked = keyIn(cluster.low, 'checked');
    const votes = cluster.hold('txnVote');
    cluster.transact({ conditions: [absent(checked)], operations: [add(a, -1), add(z, 1)] });
    expect(cluster.read(a, 'eventual').result).toBe('missing');
    expect(cluster.read(checked).result).toBe('missing');
    const waiting = [cluster.read(a), cluster.list(a), cluster.list(a, 'count'), cluster.write(checked, 'x')];
    expect(waiting).toEqual([{}, {}, {}, {}]);
    votes.release();
    cluster.pass(100);
    expect(waiting.map(({ result }) => result)).toMatchObject(['-1', [a], 1, { type: 'applied' }]);
    expectOneTransfer();
  },
);

scenario('a locked key expires late, and delays no other key', ['expiry-waits-for-locks'], () => {
  const other = keyIn(cluster.low, 'other');
  cluster.local(put(a, 'x', 200), put(other, 'x', 200));
  const votes = cluster.hold('txnVote');
  cluster.transact({ reads: [bytes(a)], operations: [put(z, 'x')] });
  cluster.pass(500);
  expect(cluster.values(a, other)).toEqual(['x', 'missing']);
  votes.release();
  cluster.pass(100);
  expect(cluster.values(a)).toEqual(['missing']);
});

scenario('the coordinator partition waits for locks on its own keys', ['decision-waits-for-locks'], () => {
  const votes = cluster.hold('txnVote', cluster.middle);
  const first = cluster.transact({ operations: [add(m, 1), add(z, 1)] });
  const second = cluster.transact({ operations: [add(a, 1), add(m, 1)] });
  votes.release();
  expect([first, second].map((call) => cluster.finish(call))).toMatchObject([
    { results: [{ value: 1 }, { value: 1 }] },
    { results: [{ value: 1 }, { value: 2 }] },
  ]);
});

scenario(
  'participants learn nothing while the decision is uncommitted, however long that takes',
  ['resolve-after-decision-commit', 'no-timeout-after-decision'],
  () => {
    const commits = cluster.hold('ack', cluster.high);
    const call = transfer();
    cluster.pass(1_500);
    expect(cluster.seen('txnResolve')).toEqual([]);
    commits.release();
    expect(cluster.finish(call).type).toBe('applied');
    expectOneTransfer();
  },
);

scenario(
  'nothing reveals a resolve before it is committed',
  ['unlock-after-resolve-commit', 'ack-after-resolve-commit', 'reply-after-resolve'],
  () => {
    const resolves = cluster.hold('txnResolve');
    const call = transfer();
    const commits = cluster.hold('ack', cluster.low);
    resolves.release();
    const read = cluster.read(a);
    cluster.pass(300);
    expect([call, read, cluster.seen('txnResolved')]).toEqual([{}, {}, []]);
    commits.release();
    expect(cluster.finish(read)).toBe('-1');
    expect(cluster.finish(call).type).toBe('applied');
  },
);

scenario(
  'an attempt that has timed out is not decided when its keys become free',
  ['no-decision-after-abort'],
  () => {
    const resolves = cluster.hold('txnResolve', cluster.middle);
    cluster.transact({ operations: [add(m, 1), add(z, 1)] });
    const votes = cluster.hold('txnVote', cluster.low);
    // Bypasses the gateway, which would retry.
    const write = cluster.encode({ operations: [add(a, 1), add(m, 1)] });
    const call = cluster.start<WriteOutcome>(({ worker }, done) =>
      worker.write(cluster.middle, 0, write, done),
    );
    cluster.pass(600);
    votes.release();
    expect(cluster.finish(call)).toMatchObject({ type: 'notApplied', reason: 'blocked' });
    resolves.release();
    cluster.pass(100);
    expect(cluster.values(a, m)).toEqual(['missing', '1']);
  },
);

scenario('an intent waits for its outcome indefinitely', ['intents-never-time-out'], () => {
  const resolves = cluster.hold('txnResolve');
  const call = transfer();
  expect(cluster.finish(cluster.write(a, 'x'))).toMatchObject({ type: 'notApplied', reason: 'blocked' });
  expect(cluster.finish(call).type).toBe('unknown');
  const [intent] = cluster.primary(cluster.low).worker.openTransactions().intents;
  expect(intent).toMatchObject({ partition: cluster.low, coordinatorPartition: cluster.high });
  expect(intent?.ageMs).toBeGreaterThan(2_500);
  resolves.drop();
  expectOneTransfer();
});

scenario('locks survive the failover of a participant', ['locks-loaded-at-takeover'], () => {
  const resolves = cluster.hold('txnResolve');
  const call = transfer();
  cluster.failOver(cluster.low);
  const read = cluster.read(a);
  expect(read).toEqual({});
  resolves.drop();
  expect(cluster.finish(read)).toBe('-1');
  expect(cluster.finish(call).type).toBe('applied');
  expectOneTransfer();
});

scenario(
  'a decision survives the failover of the coordinator partition',
  ['records-loaded-at-takeover'],
  () => {
    const resolves = cluster.hold('txnResolve');
    const call = transfer('once');
    cluster.failOver(cluster.high);
    resolves.drop();
    const version = { epoch: expect.any(Number), seq: cluster.lastSeq(cluster.low) + 1 };
    const commit = { participants: [{ partition: cluster.low, version }] };
    expect(cluster.finish(call)).toMatchObject({
      replayed: true,
      results: [{ value: -1 }, { value: 1 }],
      commit,
    });
    expectOneTransfer();
    expect(transfer('once').result).toMatchObject({ replayed: true, commit });
  },
);

scenario(
  'an undecided attempt is aborted by the failover of the coordinator partition',
  ['participants-inquire', 'attempt-id-has-epoch'],
  () => {
    const votes = cluster.hold('txnVote');
    transfer();
    votes.drop();
    cluster.failOver(cluster.high);
    expect(cluster.values(a, z)).toEqual(['missing', 'missing']);
    expect(cluster.finish(transfer()).type).toBe('applied');
    expect(new Set(cluster.seen('txnPrepare').map(({ message }) => message.attempt)).size).toBe(2);
    expectOneTransfer();
  },
);

scenario(
  'a primary that cannot confirm its leadership presumes no abort',
  ['presumed-abort-needs-lease'],
  () => {
    const confirmations = cluster.hold('ack', cluster.high);
    cluster.pass(1_000);
    const message = { type: 'txnInquiry', attempt: `${cluster.high}-99-1`, partition: cluster.low } as const;
    cluster.deliver({ from: cluster.primaryId(cluster.low), to: cluster.primaryId(cluster.high), message });
    cluster.pass(100);
    expect(cluster.seen('txnResolve')).toEqual([]);
    confirmations.release();
    cluster.pass(100);
    expect(cluster.seen('txnResolve')).toMatchObject([{ message: { token: null } }]);
  },
);

scenario('a repeated vote does not abort a committed transaction', ['stray-vote-is-inquiry'], () => {
  const resolves = cluster.hold('txnResolve');
  transfer();
  resolves.drop();
  cluster.deliver(present(cluster.seen('txnVote')[0]));
  expectOneTransfer();
});

scenario('a repeated prepare and commit are not applied again', ['commit-matches-token'], () => {
  transfer();
  const votes = cluster.hold('txnVote');
  cluster.deliver(present(cluster.seen('txnPrepare')[0]));
  cluster.pass(50);
  cluster.deliver(present(cluster.seen('txnResolve')[0]));
  votes.release();
  expectOneTransfer();
});

scenario(
  'a commit is remembered until the last participant has applied it',
  ['record-outlives-intents'],
  () => {
    const resolves = cluster.hold('txnResolve', cluster.low);
    cluster.transact({ operations: [add(a, -1), add(m, 0), add(z, 1)] });
    cluster.pass(1_000);
    resolves.drop();
    expectOneTransfer();
  },
);

for (const [rule, conditions] of [
  ['retry-checked-at-decision', () => []],
  ['retry-checked-before-conditions', () => [absent(a)]],
] as const)
  scenario(
    `concurrent copies of a request with ${conditions().length} conditions commit once`,
    [rule],
    () => {
      const votes = cluster.hold('txnVote');
      const request = {
        conditions: [...conditions()],
        operations: [add(a, -1), add(z, 1)],
        idempotencyKey: 'once',
      };
      const [first, second] = [cluster.transact(request), cluster.transact(request)];
      votes.release();
      expect(cluster.finish(second)).toEqual({
        ...cluster.finish(first),
        replayed: true,
        acks: expect.any(Number),
      });
      expectOneTransfer();
    },
  );

for (const [rule, isRelocked] of [
  ['read-locks-validated', false],
  ['validation-matches-token', true],
] as const)
  scenario(`a snapshot restarts if its locks were ${isRelocked ? 'taken again' : 'dropped'}`, [rule], () => {
    transfer();
    const votes = cluster.hold('txnVote');
    const snapshot = cluster.transact({ reads: [bytes(a), bytes(z)] });
    const [prepare, vote] = [
      present(cluster.seen('txnPrepare').at(-1)),
      present(cluster.seen('txnVote').at(-1)),
    ];
    votes.drop();
    cluster.deliver({
      ...prepare,
      message: { ...prepare.message, type: 'txnResolve', token: null, wantsAck: false },
    });
    expect(transfer().result?.type).toBe('applied');
    if (isRelocked) cluster.deliver(prepare);
    cluster.deliver(vote);
    const result = cluster.finish(snapshot);
    expect(result.type === 'unchanged' && result.rows.map(({ value }) => text(value))).toEqual(['-2', '2']);
  });

scenario(
  'a participant that cannot confirm its leadership validates no read locks',
  ['validation-needs-lease'],
  () => {
    const validations = cluster.hold('txnValidate');
    const snapshot = cluster.transact({ reads: [bytes(a), bytes(z)] });
    const confirmations = cluster.hold('ack', cluster.low);
    cluster.pass(850);
    validations.release();
    cluster.pass(50);
    expect(snapshot).toEqual({});
    confirmations.release();
    expect(cluster.finish(snapshot).type).toBe('unchanged');
  },
);

scenario(
  'contending transactions neither deadlock nor restart more than once',
  ['waiting-prepares-are-ordered', 'coordinator-is-highest-partition', 'second-attempt-waits'],
  () => {
    const keySets = [
      [a, m, z],
      [m, a],
      [z, m, a],
      [z, m],
      [a, z],
    ];
    const calls = Array.from({ length: 40 }, (_, index) =>
      cluster.transact({ operations: present(keySets[index % 5]).map((key) => add(key, 1)) }, 0),
    );
    expect(new Set(calls.map((call) => cluster.finish(call).type))).toEqual(new Set(['applied']));
    expect(cluster.values(a, m, z)).toEqual(['32', '32', '32']);
    expect(cluster.count(({ aborts }) => aborts.timeout)).toBe(0);
    expect(cluster.count(({ restarts }) => restarts)).toBeLessThanOrEqual(16);
  },
);

scenario(
  'a resolve waits for the write pause of a consistent cut',
  ['protocol-entries-obey-write-pause'],
  () => {
    const resolves = cluster.hold('txnResolve');
    transfer();
    const { process, worker } = cluster.primary(cluster.low);
    const lastSeq = cluster.lastSeq(cluster.low);
    process.enter(() =>
      worker.controllerRequest('test', {
        type: 'consistentCut',
        requestId: 1,
        step: 'hold',
        holdMs: writePauseMs,
      }),
    );
    resolves.release();
    cluster.pass(10);
    expect(cluster.lastSeq(cluster.low)).toBe(lastSeq);
    expectOneTransfer();
  },
);

scenario('a nearly full disk refuses a prepare, but not a resolve', ['resolve-admitted-on-low-disk'], () => {
  const resolves = cluster.hold('txnResolve');
  transfer();
  const { process, worker } = cluster.primary(cluster.low);
  const inFiles = { emptyInTableBytes: 0, emptyInLogBytes: 0, keptInLogBytes: 0, quarantined: [] };
  process.enter(() => worker.diskMeasured({ totalBytes: 1e12, freeBytes: 60e6, ...inFiles }));
  resolves.release();
  cluster.pass(10);
  expect(worker.openTransactions().intents).toEqual([]);
  expect(cluster.finish(transfer())).toMatchObject({ type: 'notApplied', reason: 'full' });
  expect(cluster.values(a, z)).toEqual(['-1', '1']);
});
