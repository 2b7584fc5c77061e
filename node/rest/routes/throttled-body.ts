/** Reads the body of an import no faster than the client's byte limit and the audit log allow. */
import type { IncomingMessage } from 'node:http';
import type { RequestAuthorizer, AuthContext } from '../auth/authorizer.js';

/** Bytes read between two checks. An import that is smaller than this is never delayed. */
const burstBytes = 128 * 1024;
/** Long delays are divided into steps, so that a closed connection is noticed. */
const stepMsMax = 250;

/** Yields the chunks of a request body, and charges each to the client. */
export async function* throttleBody(
  request: IncomingMessage,
  authorizer: RequestAuthorizer,
  auth: AuthContext,
): AsyncGenerator<Uint8Array> {
  let uncheckedBytes = 0;
  for await (const chunk of request as AsyncIterable<Uint8Array>) {
    uncheckedBytes += chunk.length;
    if (uncheckedBytes > burstBytes) {
      uncheckedBytes = chunk.length;
      await waitForCapacity(request, authorizer, auth);
    }
    authorizer.charge(auth, chunk.length);
    yield chunk;
  }
}

/** Resolves when an import may continue. Rejects if the connection closes while it waits. */
export async function waitForCapacity(
  { socket }: IncomingMessage,
  authorizer: RequestAuthorizer | null,
  auth: AuthContext,
): Promise<void> {
  for (;;) {
    // Time that the worker spends is not the client's inactivity, so it restarts the idle timeout.
    socket.setTimeout(socket.timeout ?? 0);
    const delayMs = authorizer?.delayMs(auth) ?? 0;
    if (delayMs <= 0) return;
    if (socket.destroyed) throw new Error('the connection closed while the import was throttled');
    await new Promise((resolve) => setTimeout(resolve, Math.min(delayMs, stepMsMax)));
  }
}
