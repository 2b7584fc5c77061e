/**
 * Shared by the crash tests: the path of the writer process, and assertions on the data that must survive a
 * crash.
 */
import { fileURLToPath } from 'node:url';
import { expect } from '@jest/globals';
import { decodeEntryContent } from '../../../core/protocol/wire/log-entry.js';
import type { LocalStore } from '../../../node/storage/open-local-store.js';
import { bytesOf, textOf } from '../local-store/entries.js';
import { open, read } from '../local-store/temp-directory.js';
import { writtenPartitions, writtenValue } from './written-values.js';

export const writerProgram = fileURLToPath(new URL('./writer-process.js', import.meta.url));

/** Highest acknowledged sequence number of each partition. */
export type Acks = Map<number, number>;

/**
 * Asserts that every acknowledged write is in the table or the log, and that all values match those written.
 */
export async function expectAcknowledgedWrites(directory: string, acks: Acks): Promise<void> {
  const store = await open(directory);
  try {
    for (const partition of writtenPartitions)
      await expectPartition(store, partition, acks.get(partition) ?? 0);
  } finally {
    await store.close();
  }
}

async function expectPartition(store: LocalStore, partition: number, acked: number): Promise<void> {
  const replica = store.recovered.replicas.find((one) => one.partition === partition);
  const lastSeq = replica?.lastSeq ?? 0;
  expect(lastSeq).toBeGreaterThanOrEqual(acked);
  const appliedSeq = replica?.appliedSeq ?? 0;
  for (let seq = 1; seq <= appliedSeq; seq += 1) {
    const row = store.table.get(partition, bytesOf(`${partition}/${seq}`));
    if (row === null || row === 'corrupt') throw new Error(`${partition}/${seq} is ${row ?? 'gone'}`);
    expect(textOf(row.value)).toBe(writtenValue(partition, seq));
  }
  const tail = lastSeq > appliedSeq ? await read(store, partition, appliedSeq + 1) : [];
  expect(tail.map(({ seq }) => seq)).toEqual(tail.map((_, index) => appliedSeq + 1 + index));
  expect(appliedSeq + tail.length).toBe(lastSeq);
  for (const one of tail)
    expect(textOf(decodeEntryContent(one).value)).toBe(writtenValue(partition, one.seq));
}
