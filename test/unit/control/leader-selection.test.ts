/** Tests leader selection from fence responses, including the cases in which no leader can be selected. */
import { afterEach, describe, expect, it } from '@jest/globals';
import {
  selectLeader,
  type LeaderSelectionInput,
  type FenceResponse,
} from '../../../core/control/reconfiguration/leader-selection.js';
import type { PartitionRecord } from '../../../core/ring/ring-record.js';
import { disableRule, enableAllRules, type SafetyRuleName } from '../../../core/safety-rules.js';

const epoch = 9;

function record(ids: readonly string[]): PartitionRecord {
  return {
    epoch: 5,
    attempt: epoch,
    primary: { id: ids[0] ?? '', storeId: `s${ids[0] ?? ''}`, bootCount: 1 },
    voters: ids.map((id) => ({ id, storeId: `s${id}` })),
    learners: [],
  };
}

const recreated = { ...record(['a', 'b']), epoch: 0 };

function response(
  id: string,
  syncedEpoch: number,
  lastSeq: number,
  more: Partial<FenceResponse> = {},
): FenceResponse {
  return {
    id,
    storeId: `s${id}`,
    bootCount: 1,
    bootId: `r${id}`,
    promisedEpoch: epoch,
    syncedEpoch,
    lastSeq,
    commitSeq: 0,
    acks: [],
    peerBoots: [],
    ...more,
  };
}

function input(responses: FenceResponse[], more: Partial<LeaderSelectionInput> = {}): LeaderSelectionInput {
  return {
    epoch,
    record: record(['a', 'b', 'c']),
    responses,
    excluded: new Set(),
    preferred: [],
    ...more,
  };
}

/** Returns the ID of the selected leader, or the result type if none was selected. */
function outcome(input: LeaderSelectionInput): string {
  const choice = selectLeader(input);
  return choice.type === 'chosen' ? choice.response.id : choice.type;
}

afterEach(enableAllRules);

const table: {
  name: string;
  input: LeaderSelectionInput;
  expected: string;
  brokenRule?: [SafetyRuleName, string];
}[] = [
  {
    name: 'selects the longer log within one epoch',
    input: input([response('a', 5, 10), response('b', 5, 12)]),
    expected: 'b',
  },
  {
    name: 'selects the higher synced epoch over a longer log',
    input: input([response('a', 4, 20), response('b', 5, 12)]),
    expected: 'b',
    brokenRule: ['select-greatest-synced', 'a'],
  },
  {
    name: 'selects no leader without a fence quorum',
    input: input([response('a', 5, 10)]),
    expected: 'noQuorum',
    brokenRule: ['fence-before-selection', 'a'],
  },
  {
    name: 'one of two voters is a fence quorum',
    input: input([response('a', 5, 10)], { record: record(['a', 'b']) }),
    expected: 'a',
  },
  {
    name: 'selects no leader after accepted data loss until all remaining voters respond',
    input: input([response('a', 5, 10)], { record: recreated }),
    expected: 'noQuorum',
  },
  {
    name: 'selects the longest log after accepted data loss, ignoring known commits',
    input: input([response('a', 5, 10, { commitSeq: 20 }), response('b', 5, 12)], { record: recreated }),
    expected: 'b',
  },
  {
    name: 'two of five voters are not a fence quorum',
    input: input([response('a', 5, 10), response('b', 5, 10)], { record: record(['a', 'b', 'c', 'd', 'e']) }),
    expected: 'noQuorum',
  },
  {
    name: 'ignores a response from a different local store than the ring lists',
    input: input([response('a', 5, 10), response('b', 5, 12, { storeId: 'new' })]),
    expected: 'noQuorum',
    brokenRule: ['fence-store-ids', 'b'],
  },
  {
    name: 'ignores a response from a non-voter',
    input: input([response('a', 5, 10), response('x', 5, 12)]),
    expected: 'noQuorum',
  },
  {
    name: 'ignores a replica that promised a higher epoch',
    input: input([response('a', 5, 10), response('b', 5, 12, { promisedEpoch: 11 })]),
    expected: 'noQuorum',
  },
  {
    name: 'ignores a replica that has less than it acknowledged',
    input: input([
      response('a', 5, 10),
      response('b', 5, 8, { acks: [{ id: 'a', storeId: 'sa', epoch: 5, seq: 11 }] }),
      response('c', 5, 9),
    ]),
    expected: 'c',
    brokenRule: ['lost-acks-detected', 'a'],
  },
  {
    name: 'trusts a replica that was synced after the epoch of its acknowledgement',
    input: input([
      response('a', 6, 10),
      response('b', 5, 8, { acks: [{ id: 'a', storeId: 'sa', epoch: 5, seq: 30 }] }),
    ]),
    expected: 'a',
  },
  {
    name: 'ignores a replica whose synced epoch is below one that it acknowledged in',
    input: input([
      response('a', 4, 99),
      response('b', 5, 8, { acks: [{ id: 'a', storeId: 'sa', epoch: 5, seq: 3 }] }),
    ]),
    expected: 'noQuorum',
  },
  {
    name: 'ignores a replica whose boot count is below the one a peer recorded',
    input: input([
      response('a', 5, 10, { bootCount: 3 }),
      response('b', 5, 8, { peerBoots: [{ id: 'a', storeId: 'sa', bootCount: 4, bootId: 'x' }] }),
    ]),
    expected: 'noQuorum',
    brokenRule: ['boot-count-not-reused', 'a'],
  },
  {
    name: 'ignores a replica with a different boot ID for the recorded boot count',
    input: input([
      response('a', 5, 10, { bootCount: 4 }),
      response('b', 5, 8, { peerBoots: [{ id: 'a', storeId: 'sa', bootCount: 4, bootId: 'x' }] }),
    ]),
    expected: 'noQuorum',
  },
  {
    name: 'trusts a replica whose boot matches the one a peer recorded',
    input: input([
      response('a', 5, 10, { bootCount: 4, bootId: 'x' }),
      response('b', 5, 8, { peerBoots: [{ id: 'a', storeId: 'sa', bootCount: 4, bootId: 'x' }] }),
    ]),
    expected: 'a',
  },
  {
    name: 'selects no leader if the best log lacks committed entries',
    input: input([response('a', 5, 10), response('b', 5, 9, { commitSeq: 11 })]),
    expected: 'lostCommitted',
    brokenRule: ['leader-has-known-commits', 'a'],
  },
  {
    name: 'selects the preferred worker among equal logs',
    input: input([response('a', 5, 10), response('b', 5, 10), response('c', 5, 10)], {
      preferred: ['c', 'b'],
    }),
    expected: 'c',
  },
  {
    name: 'selects a longer log over the preferred worker',
    input: input([response('a', 5, 11), response('b', 5, 10)], { preferred: ['b'] }),
    expected: 'a',
  },
  {
    name: 'skips a replica that failed to sync its peers if the others form a quorum',
    input: input([response('a', 5, 11), response('b', 5, 10), response('c', 5, 10)], {
      excluded: new Set(['a']),
      preferred: ['c'],
    }),
    expected: 'c',
  },
  {
    name: 'selects a replica that failed to sync its peers if the quorum needs it',
    input: input([response('a', 5, 11), response('b', 5, 10)], { excluded: new Set(['a']) }),
    expected: 'a',
  },
];

describe('leader selection', () => {
  it.each(table)('$name', ({ input, expected }) => {
    expect(outcome(input)).toBe(expected);
  });

  it.each(table.flatMap((row) => (row.brokenRule === undefined ? [] : [{ ...row, broken: row.brokenRule }])))(
    'gives a different outcome with the safety rule disabled: $name',
    ({ input, broken }) => {
      disableRule(broken[0]);
      expect(outcome(input)).toBe(broken[1]);
    },
  );
});
