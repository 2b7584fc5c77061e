/** Resource limits and timeouts of the HTTP server. Every wait and every buffer is bounded. */
import { defaultListenerLimits, type ListenerLimits } from '../../../platform/admission/admission.js';
import { defaultMemoryLimit, planMemory } from '../../../core/memory/memory-plan.js';

export interface HttpLimits extends ListenerLimits {
  fieldsMax: number;
  /**
   * Total size of the kernel send queues of streaming responses above which the streams with the most unsent
   * data are paused.
   */
  sendQueueBytesMax: number;
  /** Minimum rate at which a body must arrive to extend `bodyMs`. */
  bodyBytesPerSecondMin: number;
  /** Timeout for a client to read more of a response. Any progress restarts it. */
  writeMs: number;
  /** How long a closing connection keeps reading, so that a TCP reset does not discard the final response. */
  lingerMs: number;
}

/** Approximate memory of a connection between requests, in bytes. */
const connectionBytes = 8 * 1024;

/** Returns the limits that depend on the memory limit of the worker. */
export function httpLimitsFor(memoryLimit: number): Pick<HttpLimits, 'connectionsMax' | 'sendQueueBytesMax'> {
  const { connections, sockets } = planMemory(memoryLimit);
  return { connectionsMax: connections / connectionBytes, sendQueueBytesMax: sockets };
}

export const defaultHttpLimits: HttpLimits = {
  ...defaultListenerLimits,
  handshakeGraceMs: 5_000,
  unauthenticatedMax: 512,
  fieldsMax: 64,
  ...httpLimitsFor(defaultMemoryLimit),
  bodyBytesPerSecondMin: 1_024,
  writeMs: 30_000,
  lingerMs: 1_000,
};
