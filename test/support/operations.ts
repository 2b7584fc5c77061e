/** Builds transaction operations with default arguments. */
import { defaultRetryPolicy } from '../../core/protocol/model/retry-policy.js';
import type {
  OperationOf,
  OperationType,
  TransactionOperation,
} from '../../core/protocol/model/transaction-operations.js';

const content = { contentType: '', value: new Uint8Array(0) };
const defaults: { [Type in OperationType]: Omit<OperationOf<Type>, 'type' | 'key'> } = {
  put: { ...content, ttlMs: null, delayMs: 0 },
  delete: {},
  increment: { by: 1, min: null, max: null, ttlMs: null },
  renew: { ttlMs: 1_000 },
  readTtl: {},
  deleteExpired: { expiresAt: 1 },
  checkpointClock: {},
  enqueue: { ...content, delayMs: 0 },
  claim: { durationMs: 30_000, policy: defaultRetryPolicy },
  release: { retry: 0, minAttempt: 0 },
  releaseExpired: { expiresAt: 1 },
  redrive: {},
  queueStats: {},
};

export const operationTypes = Object.keys(defaults) as OperationType[];

export function op<Type extends OperationType>(
  type: Type,
  key: string | Uint8Array,
  fields?: Partial<OperationOf<NoInfer<Type>>>,
): TransactionOperation {
  return { type, key: Buffer.from(key), ...defaults[type], ...fields } as unknown as TransactionOperation;
}
