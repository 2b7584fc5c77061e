/** Releases a claimed job, so that it can be claimed again. */
import type { Version } from '../../../core/protocol/operation.js';
import type { Operation } from '../operation.js';
import { noArguments, runTransaction } from '../store-operations.js';
import type { Evaluation } from '../store-operations.js';
import { checkExpiringKey } from '../write.js';

export interface ReleaseCommand {
  type: 'release';
  key: Uint8Array;
  /** The version that the claim returned. */
  version: Version;
  /** The time until the job can be claimed again. */
  delayMs: number;
  /** Empty if the request has none. */
  idempotencyKey: string;
}

/** `unchanged`: the job has the expected version, but was not claimed. */
export type ReleaseResult = Evaluation;

export const release: Operation<ReleaseCommand, ReleaseResult> = {
  access: 'write',

  validate({ key, delayMs }, where) {
    // A delay is stored as a claim, whose internal keys are longer than the key of the job.
    if (delayMs > 0) checkExpiringKey(key, where);
  },

  permissions: ({ key }) => [
    { verb: 'write', keys: key },
    { verb: 'read', keys: key },
  ],

  run({ key, version, delayMs, idempotencyKey }, caller, context, done) {
    const operations = [
      { ...noArguments, type: delayMs === 0 ? 'release' : 'defer', key, by: delayMs } as const,
    ];
    const conditions = [{ key, version, exists: true }];
    runTransaction({ conditions, operations, reads: [] }, idempotencyKey, caller, context, done);
  },
};
