/**
 * Composable binary codecs. Each codec writes a value, and reads it back with all bounds checked. All
 * messages are defined with them, so a frame either parses into its declared type or throws a `WireError`.
 * Malformed input can never trigger an assertion.
 */

/** Thrown when bytes are malformed or a value cannot be encoded. */
export class WireError extends Error {
  override readonly name = 'WireError';
}

export interface Codec<T> {
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
}

/** The value type of a codec. */
export type CodecValue<C> = C extends Codec<infer T> ? T : never;

/** A growable output buffer. */
export class Writer {
  private bytes: Uint8Array;
  private view: DataView;
  at = 0;

  constructor(initialBytes = 4_096) {
    this.bytes = new Uint8Array(initialBytes);
    this.view = new DataView(this.bytes.buffer);
  }

  /**
   * Ensures capacity for `byteCount` more bytes and returns the view to write to. The caller advances `at`.
   */
  reserve(byteCount: number): DataView {
    if (this.at + byteCount > this.bytes.length) this.grow(byteCount);
    return this.view;
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.at);
    this.at += bytes.length;
  }

  /** The bytes written so far. They share memory with the writer, which reuses it. */
  get written(): Uint8Array {
    return this.bytes.subarray(0, this.at);
  }

  /** Returns a copy of the written bytes and resets the writer. */
  take(): Uint8Array {
    const taken = this.bytes.slice(0, this.at);
    this.at = 0;
    return taken;
  }

  private grow(byteCount: number): void {
    // The margin keeps the small fields that follow a large value from doubling the buffer.
    const next = new Uint8Array(Math.max(this.bytes.length * 2, this.at + byteCount + (byteCount >> 4)));
    next.set(this.bytes.subarray(0, this.at));
    this.bytes = next;
    this.view = new DataView(next.buffer);
  }
}

const noBytes = new Uint8Array(0);

/** A bounds-checked cursor over an input buffer. */
export class Reader {
  readonly view: DataView;
  at = 0;

  constructor(readonly bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get left(): number {
    return this.bytes.length - this.at;
  }

  /** Consumes the next `byteCount` bytes and returns their offset. */
  skip(byteCount: number): number {
    const start = this.at;
    if (byteCount > this.bytes.length - start)
      throw new WireError(`unexpected end of input while reading ${byteCount} bytes`);
    this.at = start + byteCount;
    return start;
  }

  /** Consumes and returns the next `byteCount` bytes. They share memory with the input. */
  raw(byteCount: number): Uint8Array {
    const start = this.skip(byteCount);
    return byteCount === 0 ? noBytes : this.bytes.subarray(start, start + byteCount);
  }
}

/**
 * Converts `length` bytes at offset `at` to a string with one character per byte. Appending the characters one
 * by one would be slower, and would build a tree of strings.
 */
export function readLatin1(source: Uint8Array, at: number, length: number): string {
  if (length === 0) return '';
  const codes = new Array<number>(length);
  for (let index = 0; index < length; index += 1) codes[index] = source[at + index] ?? 0;
  return String.fromCharCode.apply(null, codes);
}

/*
 * Error messages are built in separate functions. If they were inline, the optimizing compiler could hoist
 * the formatting that two branches share into the fast path.
 */

function invalidValueError(value: number, what: string): WireError {
  return new WireError(`the message field value ${value} is not a valid ${what}`);
}

function limitError(count: number, what: string, countMax: number): WireError {
  return new WireError(`a message field has ${count} ${what}; the limit is ${countMax}`);
}

const numberMax = { 1: 0xff, 2: 0xffff, 4: 0xffffffff } as const;

function unsigned(width: 1 | 2 | 4): Codec<number> {
  const max = numberMax[width];
  return {
    write(writer, value) {
      if (!Number.isInteger(value) || value < 0 || value > max)
        throw invalidValueError(value, `u${width * 8}`);
      const view = writer.reserve(width);
      if (width === 1) view.setUint8(writer.at, value);
      else if (width === 2) view.setUint16(writer.at, value);
      else view.setUint32(writer.at, value);
      writer.at += width;
    },
    read(reader) {
      const at = reader.skip(width);
      if (width === 1) return reader.view.getUint8(at);
      return width === 2 ? reader.view.getUint16(at) : reader.view.getUint32(at);
    },
  };
}

export const u8 = unsigned(1);
export const u16 = unsigned(2);
export const u32 = unsigned(4);

function float64(isValid: (value: number) => boolean, name: string): Codec<number> {
  return {
    write(writer, value) {
      if (!isValid(value)) throw invalidValueError(value, name);
      writer.reserve(8).setFloat64(writer.at, value);
      writer.at += 8;
    },
    read(reader) {
      const value = reader.view.getFloat64(reader.skip(8));
      if (!isValid(value)) throw invalidValueError(value, name);
      return value;
    },
  };
}

/** Codec for an integer from 0 to 2^53-1, such as an epoch, a log position, a version or a count. */
export const safeIntegerCodec = float64((value) => Number.isSafeInteger(value) && value >= 0, 'position');
/** Codec for a finite number, usually a time in fractional milliseconds. */
export const timeCodec = float64((value) => Number.isFinite(value), 'time');

export const boolean: Codec<boolean> = {
  write: (writer, value) => u8.write(writer, value ? 1 : 0),
  read(reader) {
    const value = u8.read(reader);
    if (value > 1) throw invalidValueError(value, 'boolean');
    return value === 1;
  },
};

/**
 * Returns a codec for printable ASCII strings (code points 32 to 126), such as identifiers and content types.
 */
export function ascii(lengthMax: number): Codec<string> {
  return {
    write(writer, value) {
      if (value.length > lengthMax) throw limitError(value.length, 'characters', lengthMax);
      u16.write(writer, value.length);
      const view = writer.reserve(value.length);
      for (let index = 0; index < value.length; index += 1) {
        const code = value.charCodeAt(index);
        if (code < 32 || code > 126) throw new WireError(`character code ${code} is not printable ASCII`);
        view.setUint8(writer.at + index, code);
      }
      writer.at += value.length;
    },
    read(reader) {
      const length = u16.read(reader);
      if (length > lengthMax) throw limitError(length, 'characters', lengthMax);
      const start = reader.skip(length);
      for (let index = 0; index < length; index += 1) {
        const code = reader.view.getUint8(start + index);
        if (code < 32 || code > 126) throw new WireError(`character code ${code} is not printable ASCII`);
      }
      return readLatin1(reader.bytes, start, length);
    },
  };
}

/** Returns a codec for length-prefixed byte arrays. Decoded arrays share memory with the frame. */
export function bytes(lengthMax: number): Codec<Uint8Array> {
  return {
    write(writer, value) {
      if (value.length > lengthMax) throw limitError(value.length, 'bytes', lengthMax);
      u32.write(writer, value.length);
      writer.raw(value);
    },
    read(reader) {
      const length = u32.read(reader);
      if (length > lengthMax) throw limitError(length, 'bytes', lengthMax);
      return reader.raw(length);
    },
  };
}

export function list<T>(item: Codec<T>, countMax: number): Codec<T[]> {
  return {
    write(writer, values) {
      if (values.length > countMax) throw limitError(values.length, 'items', countMax);
      u32.write(writer, values.length);
      for (const value of values) item.write(writer, value);
    },
    read(reader) {
      const count = u32.read(reader);
      if (count > countMax || count > reader.left)
        throw new WireError(`list length ${count} exceeds the limit or the remaining input`);
      const values: T[] = [];
      for (let index = 0; index < count; index += 1) values.push(item.read(reader));
      return values;
    },
  };
}

export function optional<T>(item: Codec<T>): Codec<T | null> {
  return {
    write(writer, value) {
      boolean.write(writer, value !== null);
      if (value !== null) item.write(writer, value);
    },
    read: (reader) => (boolean.read(reader) ? item.read(reader) : null),
  };
}

/** Returns a codec for a string enum, encoded by index. Add new values only at the end. */
export function stringEnum<const W extends readonly string[]>(words: W): Codec<W[number]> {
  return {
    write(writer, value) {
      const index = words.indexOf(value);
      if (index < 0) throw new WireError(`cannot encode ${value}: expected one of ${words.join(', ')}`);
      u8.write(writer, index);
    },
    read(reader) {
      const value = words[u8.read(reader)];
      if (value === undefined) throw new WireError('a message field has an unknown enum value');
      return value;
    },
  };
}

type StructOf<F> = { [K in keyof F]: CodecValue<F[K]> };

/**
 * Returns a codec for an object. Its fields are encoded in declaration order.
 *
 * The codec is compiled from the field names, so that V8 optimizes each one for a single object shape. A loop that
 * all codecs share is several times slower.
 */
export function struct<F extends Record<string, Codec<unknown>>>(fields: F): Codec<StructOf<F>> {
  const names = Object.keys(fields).map((name) => JSON.stringify(name));
  const source = `
    const [${names.map((_name, at) => `field${at}`).join()}] = codecs;
    return {
      write(writer, value) { ${names.map((name, at) => `field${at}.write(writer, value[${name}]);`).join('')} },
      read: (reader) => ({ ${names.map((name, at) => `${name}: field${at}.read(reader)`).join()} }),
    };`;
  const create = new Function('codecs', source) as (codecs: Codec<unknown>[]) => Codec<StructOf<F>>;
  return create(Object.values(fields));
}

type TaggedOf<V> = { [K in keyof V]: { type: K } & CodecValue<V[K]> }[keyof V];

/**
 * Returns a codec for a union of structs, discriminated by `type` and encoded by index. Add new variants only
 * at the end.
 */
export function taggedUnion<V extends Record<string, Codec<object>>>(variants: V): Codec<TaggedOf<V>> {
  const names = Object.keys(variants);
  const codecs: Codec<object>[] = Object.values(variants);
  const codeOf = new Map(names.map((name, code) => [name, code]));
  return {
    write(writer, value) {
      const code = codeOf.get(value.type as string);
      const codec = code === undefined ? undefined : codecs[code];
      if (code === undefined || codec === undefined)
        throw new WireError(`unknown message kind ${String(value.type)}`);
      u8.write(writer, code);
      codec.write(writer, value);
    },
    read(reader) {
      const code = u8.read(reader);
      const codec = codecs[code];
      if (codec === undefined) throw new WireError(`unknown message kind ${code}`);
      const value = codec.read(reader) as { type?: string };
      value.type ??= names[code] ?? '';
      return value as TaggedOf<V>;
    },
  };
}

/** Largest output after which `encode` keeps its buffer for the next call, in bytes. */
const maxReusedBytes = 256 * 1024;
/** The buffer that `encode` reuses. Each call takes it away, because a codec may call `encode` itself. */
let idleWriter: Writer | null = null;

/** Encodes one value into a new buffer. Throws a `WireError` if the value is invalid. */
export function encode<T>(codec: Codec<T>, value: T): Uint8Array {
  const writer = idleWriter ?? new Writer();
  idleWriter = null;
  codec.write(writer, value);
  if (writer.at <= maxReusedBytes) idleWriter = writer;
  return writer.take();
}

/** Decodes one value. Throws a `WireError` if the input is malformed or has trailing bytes. */
export function decode<T>(codec: Codec<T>, input: Uint8Array): T {
  const reader = new Reader(input);
  const value = codec.read(reader);
  if (reader.left > 0) throw new WireError(`the message has ${reader.left} unexpected trailing bytes`);
  return value;
}
