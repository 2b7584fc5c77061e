/** Builds a byte array from many short pieces, without allocating anything for a piece. */
import { allocateArenaBytes } from './byte-arena.js';

/** Length from which a native copy is faster than a loop, in bytes. */
const nativeCopyBytes = 96;
const noBytes: Uint8Array = new Uint8Array(0);

export class ByteBuilder {
  length = 0;
  private bytes = noBytes;

  /** The bytes appended so far. They share memory with the builder. */
  get built(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  /** Ensures capacity for `byteCount` more bytes and returns the array to write to. */
  reserve(byteCount: number): Uint8Array {
    if (this.length + byteCount > this.bytes.length) {
      const { built } = this;
      this.bytes = allocateArenaBytes(Math.max(2 * this.length, this.length + byteCount));
      this.bytes.set(built);
    }
    return this.bytes;
  }

  append(source: Uint8Array, from = 0, to = source.length): void {
    const bytes = this.reserve(to - from);
    const offset = this.length - from;
    if (to - from >= nativeCopyBytes) bytes.set(source.subarray(from, to), this.length);
    else for (let at = from; at < to; at += 1) bytes[offset + at] = source[at] ?? 0;
    this.length = offset + to;
  }

  /** Appends a string with one byte per character. */
  appendText(text: string): void {
    const bytes = this.reserve(text.length);
    const offset = this.length;
    for (let at = 0; at < text.length; at += 1) bytes[offset + at] = text.charCodeAt(at);
    this.length += text.length;
  }
}
