/**
 * Packs entries for the table thread, or from the log reader thread. A whole batch goes into one transferable
 * buffer, because structured cloning would copy the entire network frame behind every entry.
 *
 *   per group: partition u16 | epoch f64 | entry count u32 | per entry: byte count u32, bytes
 */
import type { Entry } from '../../core/protocol/wire/log-entry.js';

export interface LogEntryGroup {
  partition: number;
  epoch: number;
  entries: Entry[];
}

type ReadonlyGroup = Readonly<{ partition: number; epoch?: number; entries: readonly Entry[] }>;

const groupHeaderBytes = 14;

export function packEntryGroups(groups: readonly ReadonlyGroup[]): ArrayBuffer {
  let length = 0;
  for (const { entries } of groups) {
    length += groupHeaderBytes;
    for (const { bytes } of entries) length += 4 + bytes.length;
  }
  const packed = new Uint8Array(length);
  const view = new DataView(packed.buffer);
  let offset = 0;
  for (const { partition, epoch = 0, entries } of groups) {
    view.setUint16(offset, partition);
    view.setFloat64(offset + 2, epoch);
    view.setUint32(offset + 10, entries.length);
    offset += groupHeaderBytes;
    for (const { bytes } of entries) {
      view.setUint32(offset, bytes.length);
      packed.set(bytes, offset + 4);
      offset += 4 + bytes.length;
    }
  }
  return packed.buffer;
}

/** Decodes the output of {@link packEntryGroups}. The entries are views into `buffer`. */
export function unpackEntryGroups(buffer: ArrayBuffer): LogEntryGroup[] {
  const view = new DataView(buffer);
  const groups: LogEntryGroup[] = [];
  for (let offset = 0; offset < buffer.byteLength;) {
    const entries: Entry[] = [];
    groups.push({ partition: view.getUint16(offset), epoch: view.getFloat64(offset + 2), entries });
    const count = view.getUint32(offset + 10);
    offset += groupHeaderBytes;
    for (let index = 0; index < count; index += 1) {
      const length = view.getUint32(offset);
      const bytes = new Uint8Array(buffer, offset + 4, length);
      // Epoch and seq are read from the entry's own header.
      entries.push({ epoch: view.getFloat64(offset + 8), seq: view.getFloat64(offset + 16), bytes });
      offset += 4 + length;
    }
  }
  return groups;
}

/**
 * Packs the log entries of one partition into a buffer that can be transferred to another thread. The
 * partition and epoch fields of the format are set to 0.
 */
export function packEntries(entries: Entry[]): ArrayBuffer {
  return packEntryGroups([{ partition: 0, entries }]);
}

export function unpackEntries(buffer: ArrayBuffer): Entry[] {
  return unpackEntryGroups(buffer)[0]?.entries ?? [];
}
