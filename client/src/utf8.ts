/** UTF-8 decoding. Both decoders keep a leading U+FEFF, because it is part of a key or a value. */

/** Throws a `TypeError` for invalid UTF-8. */
export const strictDecoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Replaces invalid UTF-8 with U+FFFD. */
export const lenientDecoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });

/** Decodes UTF-8. Returns null if the bytes are not valid UTF-8. */
export function tryDecodeUtf8(bytes: Uint8Array): string | null {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return null;
  }
}
