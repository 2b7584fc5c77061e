/** Reads the body of an import no faster than the client's byte limit and the audit log allow. */
import type { IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Gate, Visit } from '../access/gate.js';

/** Bytes read between two checks. An import that is smaller than this is never delayed. */
const burstBytes = 128 * 1024;
/** Long delays are divided into steps, so that a closed connection is noticed. */
const stepMsMax = 250;

/** Yields the chunks of a request body, and charges each to the client. */
export async function* throttled(
  request: IncomingMessage,
  gate: Gate,
  visit: Visit,
): AsyncGenerator<Uint8Array> {
  const { socket } = request;
  let uncheckedBytes = 0;
  for await (const chunk of request as AsyncIterable<Uint8Array>) {
    uncheckedBytes += chunk.length;
    if (uncheckedBytes > burstBytes) {
      uncheckedBytes = chunk.length;
      for (let delayMs = gate.delayMs(visit); delayMs > 0; delayMs = gate.delayMs(visit)) {
        if (socket.destroyed) throw new Error('the connection closed while the import was throttled');
        // The delay is not the client's inactivity, so it must not count towards the idle timeout.
        socket.setTimeout(socket.timeout ?? 0);
        await sleep(Math.min(delayMs, stepMsMax));
      }
    }
    gate.charge(visit, chunk.length);
    yield chunk;
  }
}
