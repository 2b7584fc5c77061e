/**
 * Liveness probe: opens a connection and performs only the handshake, to check whether the expected process
 * responds at an address.
 */
import { dial } from './transport.js';
import { FramedStream } from './framed-stream.js';
import {
  encodeHandshakeHello,
  validateHandshakeResponse,
  ProtocolVersionError,
  parseHandshakeHello,
  type HandshakeIdentity,
} from './handshake.js';
import type { ProbeOutcome } from '../../core/control/control-event.js';
import type { Address, DialerOptions } from './stream-dialer.js';

export interface ProbeOptions extends Pick<DialerOptions, 'self' | 'keys' | 'settings'> {
  timeoutMs: number;
}

export function probeStream(
  address: Address,
  expectedId: string,
  options: ProbeOptions,
  done: (outcome: ProbeOutcome) => void,
): void {
  const { self, keys, settings, timeoutMs } = options;
  let outcome: ProbeOutcome | null = null;
  let stream: FramedStream | undefined;
  const finish = (found: ProbeOutcome) => {
    if (outcome !== null) return;
    outcome = found;
    clearTimeout(timer);
    stream?.close('stopped');
    done(found);
  };
  const timer = setTimeout(() => finish('silent'), timeoutMs);
  const connect = (attempt: number) => {
    const socket = dial(address, keys.forAttempt(attempt));
    // Only a refused connection is conclusive. After any other error, the probe waits for its timeout.
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED') finish('refused');
    });
    stream = new FramedStream(socket, settings, 'probe', {
      frame: (payload) => finish(isExpected(payload, self, expectedId) ? 'answered' : 'silent'),
      // During a key rotation, the peer may have only the other key.
      closed: () => {
        if (outcome === null && attempt + 1 < keys.all.length) connect(attempt + 1);
      },
    });
    stream.sendFrame(encodeHandshakeHello(self, null));
  };
  connect(0);
}

function isExpected(payload: Uint8Array, self: HandshakeIdentity, expectedId: string): boolean {
  try {
    return validateHandshakeResponse(self, parseHandshakeHello(payload), expectedId) === null;
  } catch (error) {
    if (error instanceof ProtocolVersionError) return false;
    throw error;
  }
}
