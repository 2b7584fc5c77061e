/**
 * The handshake of peer connections. The first frame in each direction is a `HandshakeHello` that identifies the
 * sender. If the two ends are incompatible, the connection is rejected before any other frame is processed.
 */
import {
  helloCodec,
  protocolVersion,
  type HandshakeHello,
} from '../../core/protocol/messages/peer-message.js';
import { parseDeploymentId, isSameDeployment } from '../../core/protocol/model/boot-id.js';
import { decode, encode, Reader, u16 } from '../../core/protocol/wire/wire.js';

/** The identity that this process sends in its `HandshakeHello`. */
export type HandshakeIdentity = Omit<HandshakeHello, 'protocolVersion' | 'seen'>;

/** Reasons for rejecting a peer connection. */
export const handshakeRejections = [
  /** The peer did not use the cluster key. */
  'no_cluster_key',
  /** The peer uses a different protocol version. */
  'version_mismatch',
  'cluster_mismatch',
  /** The peer belongs to a clone of this cluster, which has a different deployment ID. */
  'deployment_mismatch',
  /** The peer has the same ID as this process. */
  'duplicate_id',
  /** The peer is not the worker that was expected at this address. */
  'unexpected_id',
  'unexpected_role',
  /** The wrong worker opened the connection. Between two workers, the one with the lower ID must open it. */
  'wrong_direction',
  /** A more recently started process of the same worker is already connected. */
  'stale_boot',
  'too_many_connections',
] as const;
export type HandshakeRejection = (typeof handshakeRejections)[number];

/** The peer's `HandshakeHello` cannot be parsed because it uses a different protocol version. */
export class ProtocolVersionError extends Error {
  override readonly name = 'ProtocolVersionError';
}

export function encodeHandshakeHello(self: HandshakeIdentity, seen: HandshakeHello['seen']): Uint8Array {
  return encode(helloCodec, { protocolVersion, ...self, seen });
}

/**
 * Encodes the `HandshakeHello` message for a peer that does not belong to this cluster. It discloses only the protocol
 * version and this process's role.
 */
export function encodeRedactedHandshakeHello({ role }: HandshakeIdentity): Uint8Array {
  const anonymous = { clusterId: '', id: '', storeId: '', bootCount: 0, runId: '', pid: 0 };
  return encode(helloCodec, { protocolVersion, role, ...anonymous, seen: null });
}

/**
 * Parses a `HandshakeHello`.
 *
 * @throws ProtocolVersionError if it has a different protocol version, or WireError if it is malformed.
 */
export function parseHandshakeHello(payload: Uint8Array): HandshakeHello {
  const version = u16.read(new Reader(payload));
  if (version !== protocolVersion) {
    throw new ProtocolVersionError(`the peer uses protocol version ${version}, expected ${protocolVersion}`);
  }
  return decode(helloCodec, payload);
}

/** Runs the checks that apply to every peer. Returns the reason for rejecting it, or null. */
export function validateHandshakeHello(
  self: HandshakeIdentity,
  hello: HandshakeHello,
): HandshakeRejection | null {
  if (hello.clusterId !== self.clusterId) return 'cluster_mismatch';
  if (!isSameDeployment(parseDeploymentId(self.runId), parseDeploymentId(hello.runId)))
    return 'deployment_mismatch';
  if (hello.id === self.id) return 'duplicate_id';
  return null;
}

/**
 * Checks the response on an outgoing connection to the worker `expectedId`. Returns a rejection reason, or
 * null.
 */
export function validateHandshakeResponse(
  self: HandshakeIdentity,
  hello: HandshakeHello,
  expectedId: string,
): HandshakeRejection | null {
  const rejection = validateHandshakeHello(self, hello);
  if (rejection !== null) return rejection;
  if (hello.role !== 'worker') return 'unexpected_role';
  return hello.id === expectedId ? null : 'unexpected_id';
}
