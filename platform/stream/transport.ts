/**
 * The transport of peer connections: TLS 1.3 with the cluster key as a pre-shared key. A peer without the key
 * fails the handshake before any application data is sent. There are no certificates, so nothing expires.
 */
import type { Socket } from 'node:net';
import { connect, createSecureContext } from 'node:tls';
import { sharedLookup } from '../dns-lookup.js';
import type { ClusterKey, ClusterKeys } from './cluster-keys.js';
import type { ServerTls } from '../tls/server-socket.js';

/** The TLS cipher suite of peer connections. It must use SHA-256, because the pre-shared key has 32 bytes. */
const suites = 'TLS_AES_128_GCM_SHA256';
const context = { minVersion: 'TLSv1.3', ciphers: suites } as const;
const serverContext = createSecureContext(context);

/** Opens a TLS connection that is authenticated by the given key. */
export function dial(address: { host: string; port: number }, { identity, secret }: ClusterKey): Socket {
  const socket = connect({
    ...address,
    ...context,
    lookup: sharedLookup,
    // Trust no certificate, even with NODE_TLS_REJECT_UNAUTHORIZED=0: only the key authenticates the server.
    ca: [],
    rejectUnauthorized: true,
    checkServerIdentity: () => undefined,
    pskCallback: () => ({ identity, psk: secret }),
  });
  explainErrors(socket, 'the peer rejected the cluster key');
  return socket;
}

/** Returns the TLS settings of a listener whose handshake succeeds only with a cluster key. */
export function clusterKeyTls(keys: ClusterKeys): ServerTls {
  return { context: serverContext, secretOf: (identity) => keys.secretOf(identity) };
}

/** Replaces OpenSSL's handshake errors with `reason`. */
export function explainErrors(socket: Socket, reason: string): void {
  socket.on('error', (error: NodeJS.ErrnoException) => {
    if (error.message.includes('SSL routines')) error.message = reason;
  });
}
