/** The reference model of idempotency keys. */
import type { Outcome } from './messages.js';
import type { ReferenceStore } from './reference-store.js';

interface StoredResponse {
  fingerprint: string;
  outcome: Outcome;
}

const responsesByStore = new WeakMap<ReferenceStore, Map<string, StoredResponse>>();

export interface IdempotentWrite {
  /** The key or queue to which the idempotency key is scoped. */
  scope: string;
  idempotencyKey: string | undefined;
  /** Everything that distinguishes the write from a different one. */
  identity: unknown;
  /** True for a batch write whose key is written again. It is stored even if it changes nothing. */
  recordsNoOp?: boolean;
  /** Computes the outcome of a retry, if it can differ from the first one. */
  replay?: (first: Outcome) => Outcome;
}

/** Calls `apply` unless the write is a retry or reuses an idempotency key. */
export function applyOnce(store: ReferenceStore, write: IdempotentWrite, apply: () => Outcome): Outcome {
  const { scope, idempotencyKey, identity, replay } = write;
  if (idempotencyKey === undefined) return apply();
  const responses = responsesOf(store);
  const [name, fingerprint] = [`${scope} ${idempotencyKey}`, JSON.stringify(identity)];
  const stored = responses.get(name);
  if (stored === undefined) {
    const before = store.changes.length;
    const outcome = apply();
    const isRenewal = outcome.status === 200 && (outcome.expiresIn ?? outcome.claimExpiresIn) !== undefined;
    const isRecordedNoOp = write.recordsNoOp === true && [404, 412].includes(outcome.status);
    if (store.changes.length > before || isRenewal || isRecordedNoOp)
      responses.set(name, { fingerprint, outcome });
    return outcome;
  }
  if (stored.fingerprint !== fingerprint) return { status: 422 };
  if (stored.outcome.status >= 400) return stored.outcome;
  const outcome = replay?.(stored.outcome) ?? stored.outcome;
  return outcome.status < 300 ? { ...outcome, replayed: true } : outcome;
}

function responsesOf(store: ReferenceStore): Map<string, StoredResponse> {
  const responses = responsesByStore.get(store) ?? new Map<string, StoredResponse>();
  responsesByStore.set(store, responses);
  return responses;
}
