/** @level gate */
import { describe, expect, it } from '@jest/globals';
import {
  diagnoseKey,
  isClusterAvailable,
  diagnoseStatus,
  type ExplainResponse,
  type StatusResponse,
} from '../../../cli/diagnostics.js';

const whole = { total: 8, underReplicated: 0, withoutQuorum: 0, lowReplicationFactor: 0 };

function worker(id: string, state = 'ready', diskFull = false) {
  return { id, url: '', state, primaries: 4, replicas: 8, diskFull };
}

function statusOf(
  partitions: Partial<StatusResponse['partitions']>,
  ...workers: StatusResponse['workers']
): StatusResponse {
  return {
    phase: 'starting',
    waitingFor: 'what is awaited',
    reportedBy: 'controller',
    workers,
    partitions: { ...whole, ...partitions },
  };
}

describe('the diagnosis printed by `kvorum status`', () => {
  it('reports nothing when the cluster is healthy or recovering automatically', () => {
    expect(diagnoseStatus(statusOf({}, worker('worker-1')))).toEqual([]);
    expect(diagnoseStatus(statusOf({ underReplicated: 3, settling: 3 }, worker('worker-1')))).toEqual([]);
  });

  it.each([
    { partitions: { total: 0 }, usable: false, problem: 'no keys are available yet' },
    {
      partitions: { withoutQuorum: 2, underReplicated: 5 },
      usable: false,
      problem: '2 of 8 partitions have no quorum',
    },
    { partitions: { underReplicated: 5 }, usable: true, problem: '5 of 8 partitions are under-replicated' },
  ])('reports the most severe problem: $fails', ({ partitions, usable, problem }) => {
    const status = statusOf(partitions, worker('worker-1'), worker('worker-2', 'unreachable'));
    expect(isClusterAvailable(status)).toBe(usable);
    expect(diagnoseStatus(status)).toEqual([
      {
        problem: expect.stringContaining(problem),
        waitingFor: 'what is awaited',
        nextStep: 'tail -n 20 kvorum-data/logs/worker-2.log',
      },
    ]);
  });

  it('suggests kubectl for a worker that runs in a pod', () => {
    const status = statusOf({ withoutQuorum: 8 }, worker('kv-worker-1', 'unreachable'));
    expect(diagnoseStatus(status)).toMatchObject([{ nextStep: 'kubectl describe pod kv-worker-1' }]);
  });

  it('names a full disk as the cause of under-replication', () => {
    const status = statusOf({ underReplicated: 8 }, worker('worker-1', 'ready', true));
    delete status.waitingFor;
    expect(diagnoseStatus(status)[0]).toMatchObject({ waitingFor: 'free disk space' });
  });

  it('reports a low replication factor and full disks even if every key is readable', () => {
    const status = statusOf({ lowReplicationFactor: 8 }, worker('worker-1', 'ready', true));
    expect(diagnoseStatus(status).map(({ nextStep }) => nextStep)).toEqual([
      expect.stringMatching(/^kvorum start /),
      'df -h',
    ]);
  });
});

describe('the diagnosis printed by `kvorum explain`', () => {
  const explained = (safe: boolean, ...reachable: boolean[]): ExplainResponse => ({
    ...{
      key: 'key',
      partition: 5,
      primary: 'worker-1',
      learners: [],
      quorum: 2,
      available: true,
      toleratesReplicaLoss: safe,
      reportedBy: 'worker-1',
    },
    voters: reachable.map((isPresent, index) => ({ id: `worker-${index + 1}`, reachable: isPresent })),
  });

  it('reports whether a key is writable and which voters are unreachable', () => {
    expect(diagnoseKey(explained(true, true, true, true))).toEqual([]);
    const one = explained(false, true, false, true);
    expect(diagnoseKey(one)).toMatchObject([{ waitingFor: 'worker-2 to return or to be replaced' }]);
    const two = { ...explained(false, true, false, false), available: false };
    const stalled = { ...explained(false, true, true, true), available: false };
    expect(diagnoseKey(stalled)).toMatchObject([
      { problem: expect.stringContaining('the key is unavailable') },
    ]);
    expect(diagnoseKey(two)).toMatchObject([{ problem: expect.stringContaining('the key is unavailable') }]);
    expect(diagnoseKey(explained(false, true, true))).toMatchObject([{ nextStep: 'kvorum status' }]);
  });
});
