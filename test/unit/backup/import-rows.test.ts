/** Tests how the keys of a backup are converted to import rows for a restore into a running cluster. */
import { afterEach, describe, expect, it } from '@jest/globals';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { toImportRows } from '../../../backup/read/import-rows.js';
import type { StoredRow } from '../../../platform/row-checksum.js';
import { createMetadata, type RowMetadata } from '../../../core/protocol/model/row-metadata.js';
import { encodeJobRecord } from '../../../core/protocol/model/job-records.js';
import { defaultRetryPolicy } from '../../../core/protocol/model/retry-policy.js';

const bytes = (text: string) => new Uint8Array(Buffer.from(text));
const logTime = 1_000_000;

afterEach(enableAllRules);

/** A partition whose keys all have the version 7-3. */
class Partition {
  readonly logTime = logTime;
  private readonly stored = new Map<string, StoredRow>();

  put(key: Uint8Array, value: Uint8Array, contentType = '', metadata?: RowMetadata): this {
    this.stored.set(toKeyString(key), {
      key,
      epoch: 7,
      seq: 3,
      contentType,
      value,
      metadata,
      checksum: 0,
    });
    return this;
  }

  ending(key: string, { at }: { at: number }): this {
    return this.put(bytes(key), bytes('x'), '', createMetadata(at));
  }

  *rows({ start, end }: { start: Uint8Array; end: Uint8Array | null } = { start: bytes(''), end: null }) {
    for (const [text, row] of [...this.stored].sort(([a], [b]) => (a < b ? -1 : 1)))
      if (text >= toKeyString(start) && (end === null || text < toKeyString(end))) yield row;
  }
}

function returned(partition: Partition, prefix: string, elapsedMs = 0) {
  let ended = 0;
  const desired = { prefix: bytes(prefix), elapsedMs, wallMs: 0, onExpired: () => void (ended += 1) };
  return { rows: [...toImportRows(partition, desired)], ended };
}

describe('keys restored from a backup into a running cluster', () => {
  it('are filtered by prefix, and keep their content types and binary values', () => {
    const partition = new Partition()
      .put(bytes('users/é'), bytes('Eve'), 'text/plain')
      .put(bytes('users/2'), Uint8Array.of(0xff))
      .put(bytes('other'), bytes('x'));
    expect(returned(partition, 'users/').rows).toEqual([
      { key: 'users/2', valueBase64: '/w==' },
      { key: 'users/é', value: 'Eve', contentType: 'text/plain' },
    ]);
    expect(returned(partition, '').rows).toHaveLength(3);
  });

  it('include delayed jobs with their remaining delay, and claimed jobs without their claims', () => {
    const partition = new Partition();
    for (const [key, policy] of [
      ['{q}/claimed', defaultRetryPolicy],
      ['{q}/delayed', null],
    ] as const)
      partition.put(
        bytes(key),
        bytes('x'),
        '',
        createMetadata(0, logTime + 30_000, encodeJobRecord({ attempts: 1, policy, since: logTime })),
      );
    expect(returned(partition, '', 10_000).rows).toEqual([
      { key: '{q}/claimed', value: 'x' },
      { key: '{q}/delayed', value: 'x', notBefore: '1970-01-01T00:00:20.000Z' },
    ]);
  });

  it('keep their expiry time, and are skipped if it has passed', () => {
    const partition = new Partition()
      .ending('session', { at: logTime + 30_000 })
      .ending('lock', { at: logTime + 5_000 });
    expect(returned(partition, '', 10_000)).toEqual({
      rows: [{ key: 'session', value: 'x', ttl: 20, expiresAt: '1970-01-01T00:00:20.000Z' }],
      ended: 1,
    });
  });

  it('wrongly include expired keys when the safety rule expired-keys-not-restored is disabled', () => {
    disableRule('expired-keys-not-restored');
    const partition = new Partition().ending('lock', { at: logTime + 5_000 });
    expect(returned(partition, '', 10_000).rows).toEqual([{ key: 'lock', value: 'x' }]);
  });
});
