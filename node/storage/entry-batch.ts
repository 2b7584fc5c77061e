/**
 * Packs entries for the table thread, or from the log reader thread. A whole batch goes into one transferable
 * buffer, because structured cloning would copy the entire network frame behind every entry.
 *
 *   per group: partition u16 | epoch f64 | entry count u32 | per entry: byte count u32, bytes
 */
import type { Entry } from '../../core/protocol/wire/entry.js';

export interface EntryGroup {
  partition: number;
  epoch: number;
  entries: Entry[];
}

type ReadonlyGroup = Readonly<Omit<EntryGroup, 'entries'>> & { readonly entries: readonly Entry[] };

const groupHeadBytes = 14;

export function packGroups(groups: readonly ReadonlyGroup[]): ArrayBuffer {
  let length = 0;
  for (const { entries } of groups) {
    length += groupHeadBytes;
    for (const { bytes } of entries) length += 4 + bytes.length;
  }
  const packed = new Uint8Array(length);
  const view = new DataView(packed.buffer);
  let at = 0;
  for (const { partition, epoch, entries } of groups) {
    view.setUint16(at, partition);
    view.setFloat64(at + 2, epoch);
    view.setUint32(at + 10, entries.length);
    at += groupHeadBytes;
    for (const { bytes } of entries) {
      view.setUint32(at, bytes.length);
      packed.set(bytes, at + 4);
      at += 4 + bytes.length;
    }
  }
  return packed.buffer;
}

/** Decodes the output of {@link packGroups}. The entries are views into `buffer`. */
export function unpackGroups(buffer: ArrayBuffer): EntryGroup[] {
  const view = new DataView(buffer);
  const groups: EntryGroup[] = [];
  for (let at = 0; at < buffer.byteLength;) {
    const group: EntryGroup = { partition: view.getUint16(at), epoch: view.getFloat64(at + 2), entries: [] };
    const count = view.getUint32(at + 10);
    at += groupHeadBytes;
    for (let index = 0; index < count; index += 1) {
      const length = view.getUint32(at);
      const bytes = new Uint8Array(buffer, at + 4, length);
      // Epoch and seq are read from the entry's own header.
      group.entries.push({ epoch: view.getFloat64(at + 8), seq: view.getFloat64(at + 16), bytes });
      at += 4 + length;
    }
    groups.push(group);
  }
  return groups;
}

/** Packs the entries of one partition as a single group, whose partition and epoch are unused. */
export function packEntries(entries: Entry[]): ArrayBuffer {
  return packGroups([{ partition: 0, epoch: 0, entries }]);
}

export function unpackEntries(buffer: ArrayBuffer): Entry[] {
  return unpackGroups(buffer)[0]?.entries ?? [];
}
