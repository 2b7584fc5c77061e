/**
 * Parses HTTP responses. A response without a Kvorum version header or error code, such as one from a proxy,
 * gets the code `unexpected-response`.
 */
import type { Applied } from '../errors.js';
import type { ResponseHead } from './http-client.js';
import { lenientDecoder } from '../utf8.js';

export interface ParsedResponse {
  type: 'answer';
  status: number;
  /** `done` for success, the server's error code, or `unexpected-response`. */
  code: string;
  applied: Applied;
  retryAfterMs: number;
  /**
   * How long the server held a blocking request before executing it, in milliseconds. An example is a claim
   * request that waits for a job to be enqueued.
   */
  waitedMs: number;
  /** The remaining TTL in seconds, for a read with `includeTtl=true` of a key that has one. */
  expiresIn?: number;
  /** Human-readable error description. */
  detail: string;
  /** The keys that caused the rejection of a transaction. */
  keys?: string[];
  requestId: string | undefined;
  /** Version of the value or of the deletion. */
  version: string | undefined;
  contentType?: string | undefined;
  body: Uint8Array;
}

interface Problem {
  code: string;
  applied?: Applied;
  detail?: string;
}

const entityTag = /^(?:W\/)?"(\d+-\d+)"$/;

export function parseResponse({ status, headers }: ResponseHead, body: Uint8Array): ParsedResponse {
  const version =
    entityTag.exec(headers.get('etag') ?? '')?.[1] ?? headers.get('kvorum-version') ?? undefined;
  const succeeded = status >= 200 && status < 300;
  const problem = succeeded ? undefined : parseProblem(body);
  const expiresIn = headers.get('kvorum-expires-in');
  return {
    ...(expiresIn === null ? {} : { expiresIn: Number(expiresIn) }),
    type: 'answer',
    status,
    code: problem?.code ?? (succeeded && version !== undefined ? 'done' : 'unexpected-response'),
    applied: problem?.applied ?? (status >= 300 && status < 500 ? 'nothing' : 'unknown'),
    retryAfterMs: 1_000 * (Number(headers.get('retry-after')) || 0),
    waitedMs: 1_000 * (Number(headers.get('kvorum-waited-seconds')) || 0),
    detail: problem?.detail ?? 'The response is not from Kvorum.',
    requestId: headers.get('x-request-id') ?? undefined,
    version,
    contentType: headers.get('content-type') ?? undefined,
    body,
  };
}

function parseProblem(body: Uint8Array): Problem | undefined {
  try {
    const problem = JSON.parse(lenientDecoder.decode(body)) as Problem | null;
    // Gateways also send JSON errors with a `code`.
    return typeof problem?.code === 'string' && problem.applied !== undefined ? problem : undefined;
  } catch {
    return undefined;
  }
}
