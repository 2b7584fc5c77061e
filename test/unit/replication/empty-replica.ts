/** Fixture: the recovered state of a replica that has never been written to. */
import type { RecoveredReplica } from '../../../core/protocol/messages/log-writer-command.js';

export function emptyReplica(): RecoveredReplica {
  return {
    partition: 0,
    promisedEpoch: 1,
    syncedEpoch: 1,
    epochStarts: [{ epoch: 1, firstSeq: 1 }],
    baseSeq: 0,
    lastSeq: 0,
    commitSeq: 0,
    appliedSeq: 0,
    appliedLogTime: 0,
    tail: [],
    lostLog: false,
    leftSeq: 0,
    logBytes: 0,
    acks: [],
  };
}
