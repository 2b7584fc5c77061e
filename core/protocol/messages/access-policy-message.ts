/**
 * Wire format of the access policy. The operator builds one policy for all workers of a cluster. The body is
 * opaque here and is parsed by the authorizer.
 */
import { ascii, bytes, safeIntegerCodec, struct, type CodecValue } from '../wire/wire.js';

/** Maximum size of a serialized access policy, in bytes. */
export const maxPolicyBytes = 1024 * 1024;

/**
 * Codec for a serialized access policy. `hash` is the hex-encoded SHA-256 of the body. The version increases
 * whenever the body changes.
 */
export const serializedPolicyCodec = struct({
  version: safeIntegerCodec,
  hash: ascii(64),
  body: bytes(maxPolicyBytes),
});
export type SerializedPolicy = CodecValue<typeof serializedPolicyCodec>;
