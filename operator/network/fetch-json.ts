/**
 * Fetches a small JSON document from an untrusted HTTPS URL, with a timeout, a size limit and no redirects.
 */
import { readStreamWithLimit } from '../../platform/read-stream-with-limit.js';

const timeoutMs = 5_000;
const maxBytes = 256 * 1024;

export async function fetchPublicJson(url: string): Promise<unknown> {
  if (!url.startsWith('https://')) throw new Error(`${url} is not an https URL`);
  const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(timeoutMs) });
  if (!response.ok || response.body === null) {
    await response.body?.cancel();
    throw new Error(`${url} returned status ${response.status}`);
  }
  const body = await readStreamWithLimit(response.body as AsyncIterable<Uint8Array>, maxBytes);
  if (body === null) throw new Error(`the response of ${url} exceeds ${maxBytes} bytes`);
  return JSON.parse(body.toString('utf8')) as unknown;
}
