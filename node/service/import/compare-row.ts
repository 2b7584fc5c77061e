/** Compares a row of an import or a key restore with the current state of its key. */
import { Buffer } from 'node:buffer';
import { defaultLimits } from '../../../core/limits.js';
import { toKeyString } from '../../../core/protocol/wire/entry.js';
import {
  expiryRecordKey,
  expiringKeyBytesMax,
  parseExpiryRecord,
  type ExpiryRecord,
} from '../../../core/protocol/model/expiry.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { KvBackend } from '../../ports.js';
import {
  defaultOperationFields,
  decodeTransactionOutcome,
  transactionOperation,
} from '../store-operations.js';
import { matchesVersionList } from '../versions.js';
import { ifAbsent, unconditional, type Put } from '../write.js';

type Comparison =
  /** `write` is conditional on the version that was compared. */
  | { outcome: 'created' | 'replaced' | 'unchanged' | 'skipped'; write: Put | null }
  /** The key could not be read. */
  | { detail: string };

/** Compares the value and the content type, and with `overwrite` also the kind of expiry. */
export function compareWithCurrentValue(
  store: Pick<KvBackend, 'read' | 'write'>,
  put: Put,
  onConflict: 'skip' | 'overwrite',
  done: (comparison: Comparison) => void,
): void {
  const { key } = put;
  const guarded = (condition: Put['condition']): Put => {
    return { ...put, condition: isRuleEnabled('key-restore-is-conditional') ? condition : unconditional };
  };
  store.read({ key, consistency: 'linearizable', minVersion: null, headOnly: false }, (found) => {
    if (found.type === 'notApplied') return done(found);
    if (found.type === 'missing') return done({ outcome: 'created', write: guarded(ifAbsent) });
    const { version, contentType, value } = found.row;
    const isEqual = contentType === put.contentType && Buffer.compare(value, put.value) === 0;
    if (onConflict === 'skip') return done({ outcome: isEqual ? 'unchanged' : 'skipped', write: null });
    const versions = [{ ...version }];
    const replaced = { outcome: 'replaced', write: guarded({ type: 'ifMatch', versions }) } as const;
    if (!isEqual) return done(replaced);
    if (key.length > expiringKeyBytesMax) return done({ outcome: 'unchanged', write: null });
    const operations = [{ ...defaultOperationFields, type: 'left', key } as const];
    const transaction = { conditions: [], operations, reads: [expiryRecordKey(key)] };
    store.write(transactionOperation(transaction, '', defaultLimits), (outcome) => {
      const [record] = decodeTransactionOutcome(outcome)?.rows ?? [];
      if (record === undefined) return done({ detail: 'the expiry of a key could not be read' });
      const deadline = record.version === null ? null : parseExpiryRecord(record.value);
      const current = matchesVersionList({ versions }, deadline?.version ?? null) ? deadline : null;
      done(hasSameExpiry(put, current) ? { outcome: 'unchanged', write: null } : replaced);
    });
  });
}

/** Any two TTLs count as equal: their times never match exactly, and a renewal must not be reverted. */
function hasSameExpiry({ expiry }: Put, deadline: ExpiryRecord | null): boolean {
  if (expiry === null || deadline === null) return expiry === null && deadline === null;
  return deadline.owner === (expiry.type === 'owner' ? toKeyString(expiry.owner) : undefined);
}
