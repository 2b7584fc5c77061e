/**
 * Arena allocator for small byte arrays with similar lifetimes. A separate buffer costs more to allocate than
 * to fill, and adds garbage collection work. Retaining one allocation retains its whole arena, so use this
 * only for short-lived data: frames, entries waiting to be applied, and HTTP bodies.
 */

const arenaBytes = 32 * 1024;
/** Largest allocation that is served from the arena, in bytes. Larger ones get their own buffer. */
const allocationBytesMax = arenaBytes / 8;
/** Alignment of allocations, in bytes. */
const alignment = 8;

let arena = new Uint8Array(arenaBytes);
let used = 0;

/**
 * Allocates `byteCount` bytes for exclusive use. Their content is unspecified, so the caller must write all
 * of them.
 */
export function allocateArenaBytes(byteCount: number): Uint8Array {
  if (byteCount > allocationBytesMax) return new Uint8Array(byteCount);
  if (used + byteCount > arenaBytes) {
    arena = new Uint8Array(arenaBytes);
    used = 0;
  }
  const allocated = arena.subarray(used, used + byteCount);
  used += (byteCount + alignment - 1) & -alignment;
  return allocated;
}

/** Returns a private copy of `bytes`, allocated from the arena. */
export function copyIntoArena(bytes: Uint8Array): Uint8Array {
  const copy = allocateArenaBytes(bytes.length);
  copy.set(bytes);
  return copy;
}
