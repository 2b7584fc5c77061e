/**
 * Splits the byte stream of a peer connection into frames.
 *
 *   preamble: 'KVRM' | format version u16 | purpose u16     once in each direction
 *   frame:    length u32 | payload                          a frame of length 0 is a keepalive
 *
 * Input chunks are in a reused buffer, so each payload is copied, as is any incomplete frame at the end of a
 * chunk. Memory is allocated only for bytes that have arrived, never for a declared length.
 */
import { getUint32 } from '../../core/protocol/wire/big-endian.js';
import { allocateArenaBytes, copyIntoArena } from '../../core/protocol/wire/byte-arena.js';
import { WireError } from '../../core/protocol/wire/wire.js';

export const streamFormatVersion = 1;
export const connectionPurposes = { stream: 1, probe: 2 } as const;
export type ConnectionPurpose = keyof typeof connectionPurposes;

const magic = [0x4b, 0x56, 0x52, 0x4d] as const;
const preambleBytes = 8;
const lengthBytes = 4;

export function preamble(purpose: ConnectionPurpose): Uint8Array {
  return Uint8Array.of(...magic, 0, streamFormatVersion, 0, connectionPurposes[purpose]);
}

export class FrameParser {
  /**
   * Whether the peer opened a regular connection (`stream`) or a liveness check (`probe`). Null until the
   * first bytes of the connection, which declare this, have been received.
   */
  purpose: ConnectionPurpose | null = null;
  private readonly chunks: Uint8Array[] = [];
  private buffered = 0;
  /** Number of bytes of the first buffered chunk that have already been parsed. */
  private consumed = 0;
  /** Payload length of the frame being read; -1 between frames. */
  private payloadBytes = -1;
  private readonly head = new Uint8Array(preambleBytes);

  /** @param maxFrameBytes - The maximum frame size. It starts small and is raised after the handshake. */
  constructor(public maxFrameBytes: number) {}

  /**
   * Parses a chunk and passes each complete frame to `onFrame`, until that returns false.
   *
   * @throws WireError if the data is malformed, after which the connection must be closed.
   */
  push(chunk: Uint8Array, onFrame: (payload: Uint8Array) => boolean): void {
    const from = this.isBetweenFrames ? this.takeFromChunk(chunk, onFrame) : 0;
    if (from === chunk.length) return;
    this.chunks.push(from === 0 ? chunk : chunk.subarray(from));
    this.buffered += chunk.length - from;
    this.takeFrames(onFrame);
    this.copyRemainder();
  }

  private get isBetweenFrames(): boolean {
    return this.purpose !== null && this.buffered === 0 && this.payloadBytes < 0;
  }

  /** Fast path for the frames that are entirely within `chunk`. Returns the offset of the remaining bytes. */
  private takeFromChunk(chunk: Uint8Array, onFrame: (payload: Uint8Array) => boolean): number {
    let offset = 0;
    while (chunk.length - offset >= lengthBytes) {
      const length = this.checkLength(getUint32(chunk, offset));
      const end = offset + lengthBytes + length;
      if (end > chunk.length) break;
      const shouldContinue = onFrame(copyIntoArena(chunk.subarray(offset + lengthBytes, end)));
      offset = end;
      if (!shouldContinue) return chunk.length;
    }
    return offset;
  }

  private takeFrames(onFrame: (payload: Uint8Array) => boolean): void {
    if (this.purpose === null) {
      if (this.buffered < preambleBytes) return;
      this.purpose = this.readPreamble();
    }
    for (;;) {
      if (this.payloadBytes < 0) {
        if (this.buffered < lengthBytes) return;
        this.payloadBytes = this.readLength();
      }
      if (this.buffered < this.payloadBytes) return;
      const payload = allocateArenaBytes(this.payloadBytes);
      this.consumeInto(payload, payload.length);
      this.payloadBytes = -1;
      if (!onFrame(payload)) return;
    }
  }

  /** Copies the unconsumed part of the latest chunk, because the caller reuses its buffer. */
  private copyRemainder(): void {
    const last = this.chunks.length - 1;
    const rest = this.chunks[last];
    if (rest === undefined) return;
    const from = last === 0 ? this.consumed : 0;
    this.chunks[last] = copyIntoArena(rest.subarray(from));
    if (last === 0) this.consumed = 0;
  }

  private readPreamble(): ConnectionPurpose {
    this.consumeInto(this.head, preambleBytes);
    const view = new DataView(this.head.buffer);
    if (magic.some((byte, index) => this.head[index] !== byte))
      throw new WireError('not a Kvorum peer connection');
    const version = view.getUint16(4);
    if (version !== streamFormatVersion)
      throw new WireError(`unsupported connection format version ${version}`);
    const code = view.getUint16(6);
    if (code === connectionPurposes.stream) return 'stream';
    if (code === connectionPurposes.probe) return 'probe';
    throw new WireError(`the peer declared the unknown connection purpose ${code}`);
  }

  private readLength(): number {
    this.consumeInto(this.head, lengthBytes);
    return this.checkLength(getUint32(this.head, 0));
  }

  private checkLength(length: number): number {
    if (length > this.maxFrameBytes) {
      throw new WireError(`a frame of ${length} bytes exceeds the limit of ${this.maxFrameBytes}`);
    }
    return length;
  }

  /** Moves `count` bytes, which must already be buffered, into `target`. */
  private consumeInto(target: Uint8Array, count: number): void {
    let done = 0;
    let finished = 0;
    while (done < count) {
      const chunk = this.chunks[finished];
      if (chunk === undefined) break;
      const taken = Math.min(count - done, chunk.length - this.consumed);
      target.set(chunk.subarray(this.consumed, this.consumed + taken), done);
      done += taken;
      this.consumed += taken;
      if (this.consumed === chunk.length) {
        finished += 1;
        this.consumed = 0;
      }
    }
    if (finished > 0) this.chunks.splice(0, finished);
    this.buffered -= count;
  }
}
