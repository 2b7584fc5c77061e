/** Resource limits and timeouts of the HTTP server. Every wait and every buffer is bounded. */
import { defaultListenerLimits, type ListenerLimits } from '../../../platform/admission/admission.js';

export interface HttpLimits extends ListenerLimits {
  fieldsMax: number;
  /**
   * Maximum number of open streaming responses, such as watches and exports. Their connections do not count
   * toward `connectionsMax`.
   */
  streamsMax: number;
  /**
   * Maximum total size of the request bodies that are being received or processed, across all connections. Clients
   * that use little of it may exceed it by a quarter.
   */
  bufferedBytesMax: number;
  /** Memory above `bufferedBytesMax` that only small request bodies may use. */
  smallBodyReserveBytes: number;
  /**
   * Total size of the responses that clients have not read yet, from which large responses are rejected. Clients
   * that use little of it may exceed it by half.
   */
  waitingBytesMax: number;
  /** Total size of the events that watch streams buffer in the process, above which blocked streams are reset. */
  blockedStreamBytesMax: number;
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

export const defaultHttpLimits: HttpLimits = {
  ...defaultListenerLimits,
  unauthenticatedMax: 512,
  fieldsMax: 64,
  connectionsMax: 4_096,
  streamsMax: 16_384,
  // A busy worker must stay below 500 MiB of memory even when stalled clients fill these buffers.
  bufferedBytesMax: 32 * 1024 * 1024,
  smallBodyReserveBytes: 4 * 1024 * 1024,
  waitingBytesMax: 24 * 1024 * 1024,
  blockedStreamBytesMax: 32 * 1024 * 1024,
  sendQueueBytesMax: 32 * 1024 * 1024,
  bodyBytesPerSecondMin: 1_024,
  writeMs: 30_000,
  lingerMs: 1_000,
};
