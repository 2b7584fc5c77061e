import { expect, it } from '@jest/globals';
import { parseJsonWithLegacyNames } from '../../../cli/connection/legacy-responses.js';

it.each<[string, object, object]>([
  [
    'status',
    {
      awaited: 'nothing',
      workers: [{ state: 'up' }, { state: 'lost' }],
      partitions: { fewCopies: 8 },
      seenBy: 'c',
    },
    {
      waitingFor: null,
      workers: [{ state: 'ready' }, { state: 'unreachable' }],
      partitions: { lowReplicationFactor: 8 },
      reportedBy: 'c',
    },
  ],
  ['explain', { voters: [], safe: true }, { voters: [], toleratesReplicaLoss: true }],
  [
    'restart safety',
    { workers: [{ safe: true }], backup: { text: 'late' } },
    { workers: [{ safe: true }], backup: { message: 'late' } },
  ],
  [
    'backup',
    { phase: 'Good', endedAtMs: 2, markMs: 1, archived: 8 },
    { phase: 'Completed', completedAtMs: 2, recoveryPointMs: 1, partitionsCompleted: 8 },
  ],
])(
  'the CLI parses the %s response of both the previous and the current release',
  (_name, former, current) => {
    expect(parseJsonWithLegacyNames(JSON.stringify(former))).toEqual(current);
    expect(parseJsonWithLegacyNames(JSON.stringify(current))).toEqual(current);
  },
);
