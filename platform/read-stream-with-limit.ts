/** Reads a stream into memory, with a size limit. */

/** Returns the contents of `stream`, or null as soon as they exceed `maxBytes`. */
export async function readStreamWithLimit(
  stream: AsyncIterable<Uint8Array>,
  maxBytes: number,
): Promise<Buffer | null> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stream) {
    length += chunk.length;
    if (length > maxBytes) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
