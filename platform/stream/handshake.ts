/**
 * The handshake of peer connections. The first frame in each direction is a `HandshakeHello` that identifies the
 * sender. If the two ends are incompatible, the connection is rejected before any other frame is processed.
 * The handshake is sent inside the TLS session, so the cluster key authenticates all of its fields.
 */
import {
  helloCodec,
  protocolVersionsCodec,
  type HandshakeHello,
} from '../../core/protocol/messages/peer-message.js';
import { decode, encode, Reader } from '../../core/protocol/wire/wire.js';
import {
  isSameDeployment,
  localCapabilities,
  localProtocolVersions,
  negotiateProtocolVersion,
  type ProtocolVersionRange,
} from '../../core/protocol/model/negotiation.js';

/** The identity that this process sends in its `HandshakeHello`. */
export type HandshakeIdentity = Omit<
  HandshakeHello,
  'protocolVersion' | 'protocolVersions' | 'capabilities' | 'seen'
>;

/** Reasons for rejecting a peer connection. */
export const handshakeRejections = [
  /** The peer did not use the cluster key. */
  'no_cluster_key',
  /** The two processes have no protocol version in common. */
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

/** The peer's `HandshakeHello` cannot be parsed because there is no common protocol version. */
export class ProtocolVersionError extends Error {
  override readonly name = 'ProtocolVersionError';
}

export function encodeHandshakeHello(self: HandshakeIdentity, seen: HandshakeHello['seen']): Uint8Array {
  const supported = { protocolVersions: localProtocolVersions, capabilities: localCapabilities() };
  return encode(helloCodec, { ...supported, ...self, seen });
}

/**
 * Encodes the `HandshakeHello` message for a peer that does not belong to this cluster. It discloses only the protocol
 * versions and this process's role.
 */
export function encodeRedactedHandshakeHello({ role }: HandshakeIdentity): Uint8Array {
  const anonymous = {
    clusterId: '',
    deploymentId: '',
    id: '',
    storeId: '',
    bootCount: 0,
    bootId: '',
    pid: 0,
  };
  const supported = { protocolVersions: localProtocolVersions, capabilities: [] };
  return encode(helloCodec, { ...supported, role, ...anonymous, seen: null });
}

/**
 * Parses a `HandshakeHello` and negotiates the protocol version.
 *
 * @throws ProtocolVersionError if there is no common version, or WireError if the payload is malformed.
 */
export function parseHandshakeHello(payload: Uint8Array): HandshakeHello {
  const offered = protocolVersionsCodec.read(new Reader(payload));
  const protocolVersion = negotiateProtocolVersion(localProtocolVersions, offered);
  if (protocolVersion === null) {
    throw new ProtocolVersionError(
      `no common protocol version: the peer supports ${formatVersions(offered)}, ` +
        `and this process supports ${formatVersions(localProtocolVersions)}; run the same or consecutive releases`,
    );
  }
  const mayHaveMoreFields = offered.max > localProtocolVersions.max;
  const hello = mayHaveMoreFields ? helloCodec.read(new Reader(payload)) : decode(helloCodec, payload);
  return { ...hello, protocolVersion };
}

function formatVersions({ min, max }: ProtocolVersionRange): string {
  return min > 0 && min < max ? `versions ${min} to ${max}` : `version ${max}`;
}

/** Runs the checks that apply to every peer. Returns the reason for rejecting it, or null. */
export function validateHandshakeHello(
  self: HandshakeIdentity,
  hello: HandshakeHello,
): HandshakeRejection | null {
  if (hello.clusterId !== self.clusterId) return 'cluster_mismatch';
  if (!isSameDeployment(self.deploymentId, hello.deploymentId)) return 'deployment_mismatch';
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
