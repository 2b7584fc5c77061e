/**
 * Reads and writes big-endian numbers in byte arrays without a `DataView`, which costs more to create than a
 * few accesses do. Callers must check the length: bytes beyond the end are read as zero.
 */

const float = new Float64Array(1);
const floatBytes = new Uint8Array(float.buffer);
/**
 * Constants for visiting the bytes of `floatBytes` in big-endian order on any host. Start at index `top`, and
 * add `step` (1 or -1) to get to the next byte.
 */
const [top, step] =
  new Uint8Array(Uint16Array.of(1).buffer)[0] === 1 ? ([7, -1] as const) : ([0, 1] as const);

export function getUint16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
}

export function setUint16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
}

export function getUint32(bytes: Uint8Array, at: number): number {
  return ((getUint16(bytes, at) << 16) | getUint16(bytes, at + 2)) >>> 0;
}

export function setUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function getFloat64(bytes: Uint8Array, at: number): number {
  for (let index = 0, to = top; index < 8; index += 1, to += step) floatBytes[to] = bytes[at + index] ?? 0;
  return float[0] ?? 0;
}

/** Reads an integer that is stored as a 64-bit float. */
export function getFloat64AsInteger(bytes: Uint8Array, at: number): number {
  return toV8SmallInteger(getFloat64(bytes, at));
}

/**
 * Returns `value` unchanged numerically, but lets V8 store it as a small integer (Smi) if it fits.
 *
 * This is a performance optimization. V8 represents numbers read from a `Float64Array` as doubles, even if
 * they are integers. Assigning a double to a field that has only held small integers makes V8 deoptimize the
 * code that uses the field.
 */
export function toV8SmallInteger(value: number): number {
  const whole = value | 0;
  return whole === value ? whole : value;
}

export function setFloat64(bytes: Uint8Array, at: number, value: number): void {
  float[0] = value;
  for (let index = 0, from = top; index < 8; index += 1, from += step)
    bytes[at + index] = floatBytes[from] ?? 0;
}
