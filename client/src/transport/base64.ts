/** Base64 conversion for binary values in JSON bodies. */

/** Chunk size that stays within every runtime's limit on the number of function arguments. */
const chunkSize = 8_192;

export function encodeBase64(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; at += chunkSize) {
    parts.push(String.fromCharCode(...bytes.subarray(at, at + chunkSize)));
  }
  return btoa(parts.join(''));
}

export function decodeBase64(base64: string): Uint8Array<ArrayBuffer> {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}
