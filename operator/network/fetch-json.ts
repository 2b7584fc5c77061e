/**
 * Fetches a small JSON document from an untrusted HTTPS URL, with a timeout, a size limit and no redirects.
 */
const timeoutMs = 5_000;
const maxBytes = 256 * 1024;

export async function fetchPublicJson(url: string): Promise<unknown> {
  if (!url.startsWith('https://')) throw new Error(`${url} is not an https URL`);
  const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(timeoutMs) });
  if (!response.ok || response.body === null) {
    await response.body?.cancel();
    throw new Error(`${url} returned status ${response.status}`);
  }
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of response.body as AsyncIterable<Uint8Array>) {
    length += chunk.length;
    if (length > maxBytes) throw new Error(`the response of ${url} exceeds ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return JSON.parse(Buffer.concat(chunks).toString('utf8')) as unknown;
}
