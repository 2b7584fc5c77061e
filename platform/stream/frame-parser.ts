/**
 * Splits the byte stream of a peer connection into frames.
 *
 *   preamble: 'KVRM' | format version u16 | purpose u16     once in each direction
 *   frame:    length u32 | payload                          a frame of length 0 is a keepalive
 *
 * Input chunks are in a reused buffer, so each payload is copied. Its memory is allocated when its length arrives,
 * which is safe because only a peer that has completed the handshake may declare more than a few kilobytes.
 */
import { getUint32 } from '../../core/protocol/wire/big-endian.js';
import { allocateArenaBytes } from '../../core/protocol/wire/byte-arena.js';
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
  private readonly lengthField = new Uint8Array(lengthBytes);
  /** The part of the stream that is being received: the preamble, `lengthField` or a payload. */
  private part: Uint8Array = new Uint8Array(preambleBytes);
  private received = 0;

  /** @param maxFrameBytes - The maximum frame size. It starts small and is raised after the handshake. */
  constructor(public maxFrameBytes: number) {}

  /**
   * Parses a chunk and passes each complete frame to `onFrame`, until that returns false.
   *
   * @throws WireError if the data is malformed, after which the connection must be closed.
   */
  push(chunk: Uint8Array, onFrame: (payload: Uint8Array) => boolean): void {
    for (let at = 0; ;) {
      const { part } = this;
      const end = Math.min(chunk.length, at + part.length - this.received);
      if (part === this.lengthField) while (at < end) part[this.received++] = chunk[at++] ?? 0;
      else part.set(chunk.subarray(at, end), this.received);
      this.received += end - at;
      at = end;
      if (this.received < part.length) return;
      this.received = 0;
      this.part = this.lengthField;
      if (this.purpose === null) this.purpose = parsePreamble(part);
      else if (part === this.lengthField) this.part = this.allocatePayload(getUint32(part, 0));
      else if (!onFrame(part)) return;
    }
  }

  private allocatePayload(length: number): Uint8Array {
    if (length <= this.maxFrameBytes) return allocateArenaBytes(length);
    throw new WireError(`a frame of ${length} bytes exceeds the limit of ${this.maxFrameBytes}`);
  }
}

function parsePreamble(bytes: Uint8Array): ConnectionPurpose {
  const view = new DataView(bytes.buffer);
  if (magic.some((byte, index) => bytes[index] !== byte)) throw new WireError('not a Kvorum peer connection');
  const version = view.getUint16(4);
  if (version !== streamFormatVersion)
    throw new WireError(`unsupported connection format version ${version}`);
  const code = view.getUint16(6);
  if (code === connectionPurposes.stream) return 'stream';
  if (code === connectionPurposes.probe) return 'probe';
  throw new WireError(`the peer declared the unknown connection purpose ${code}`);
}
