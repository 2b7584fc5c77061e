/** Splits a stream of bytes into lines. */
import { Buffer } from 'node:buffer';

const newline = 0x0a;
/** Number of pieces of one line at which they are merged. A piece of one byte occupies hundreds. */
const partsMax = 1_024;

export class NdjsonLines {
  private parts: Buffer[] = [];
  /** Length of the incomplete line. */
  bytes = 0;

  constructor(private readonly lineBytesMax: number) {}

  /**
   * Consumes the next bytes of the stream.
   * @returns The lines that are now complete, without their newline characters. `isTooLong` is true if the
   *   line after them exceeds the length limit.
   */
  push(piece: Uint8Array): { lines: Buffer[]; isTooLong: boolean } {
    const bytes = Buffer.from(piece.buffer, piece.byteOffset, piece.length);
    const lines: Buffer[] = [];
    let from = 0;
    for (let at = bytes.indexOf(newline); at >= 0; at = bytes.indexOf(newline, from)) {
      this.keep(bytes.subarray(from, at));
      if (this.bytes > this.lineBytesMax) return { lines, isTooLong: true };
      lines.push(this.rest());
      from = at + 1;
    }
    this.keep(bytes.subarray(from));
    return { lines, isTooLong: this.bytes > this.lineBytesMax };
  }

  /** Removes and returns the bytes after the last newline. */
  rest(): Buffer {
    const line = this.parts.length === 1 ? (this.parts[0] ?? Buffer.alloc(0)) : Buffer.concat(this.parts);
    this.parts = [];
    this.bytes = 0;
    return line;
  }

  private keep(part: Buffer): void {
    if (part.length === 0) return;
    if (this.parts.push(part) >= partsMax) this.parts = [Buffer.concat(this.parts)];
    this.bytes += part.length;
  }
}
