/** Implements `fetch` on a custom HTTP agent, for connections to pods or to a cluster with a private CA. */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type { Fetch } from '../../client/src/index.js';

/** A `fetch` function that resolves to a standard `Response`. */
export type AgentFetch = (...call: Parameters<Fetch>) => Promise<Response>;

const bodilessStatuses = new Set([204, 205, 304]);

/** Request options passed to the function that opens the connection. */
export interface ConnectionRequest {
  method: string;
  headers: Record<string, string>;
  signal: AbortSignal;
}

/**
 * Creates a `fetch` function.
 *
 * @param begin - Starts the HTTP request.
 * @param answerOf - Converts a connection error to a synthetic response, or returns null to reject.
 */
export function createAgentFetch(
  begin: (url: URL, asked: ConnectionRequest) => ClientRequest,
  answerOf: (error: Error) => Response | null = () => null,
): AgentFetch {
  return (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      const sent = begin(new URL(url), { method, headers, signal });
      sent.on('response', (answer) => resolve(responseOf(answer)));
      sent.on('error', (error) => {
        const answer = answerOf(error);
        if (answer === null) reject(error);
        else resolve(answer);
      });
      sent.end(body);
    });
}

function responseOf(answer: IncomingMessage): Response {
  const { statusCode: status = 0 } = answer;
  const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [
    name,
    String(value),
  ]);
  if (!bodilessStatuses.has(status)) {
    return new Response(Readable.toWeb(answer) as ReadableStream, { status, headers });
  }
  answer.resume();
  return new Response(null, { status, headers });
}
