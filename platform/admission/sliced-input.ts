/**
 * Feeds the `node:http` parser in time slices. The parser cannot be interrupted, and a single read that consists of
 * one-byte HTTP chunks would occupy it for tens of milliseconds.
 */
import type { Socket } from 'node:net';
import type { TimeSlicer } from './time-slicer.js';

/** The cost of parsing depends on the number of lines, not of bytes. */
const linesPerPiece = 128;

/**
 * Passes the input of `socket` to `parse` in pieces, and stops between them if the socket is paused or the slice is
 * used up. The first piece never waits, because it may be a probe.
 */
export function readInSlices(socket: Socket, slices: TimeSlicer, parse: (piece: Buffer) => void): void {
  let isFirst = true;
  let isWaiting = false;
  const onTurn = () => {
    isWaiting = false;
    // The read emits `data` synchronously, so that the work counts toward this turn.
    socket.resume().read();
  };
  socket.on('data', (chunk: Buffer) => {
    let rest = chunk;
    while (rest.length > 0 && !socket.destroyed) {
      if (isWaiting || socket.isPaused()) return socket.pause().unshift(rest);
      if (slices.isSpent && !isFirst) {
        isWaiting = true;
        slices.wait(socket.remoteAddress ?? '', onTurn);
      } else {
        const piece = firstPieceOf(rest);
        rest = rest.subarray(piece.length);
        isFirst = false;
        slices.measure(() => parse(piece));
      }
    }
  });
}

function firstPieceOf(bytes: Buffer): Buffer {
  let end = 0;
  for (let line = 0; line < linesPerPiece; line += 1) {
    end = bytes.indexOf(0x0a, end) + 1;
    if (end === 0) return bytes;
  }
  return bytes.subarray(0, end);
}
