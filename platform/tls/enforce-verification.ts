/** Keeps the environment from disabling certificate verification. */

/**
 * Removes `NODE_TLS_REJECT_UNAUTHORIZED=0` from the environment of this process and its future children, and returns
 * a warning if it was set. Node.js applies the variable to every outgoing connection, so setting it for one server
 * would let an impostor supply token signing keys or receive credentials.
 */
export function enforceTlsVerification(): string[] {
  if (process.env.NODE_TLS_REJECT_UNAUTHORIZED !== '0') return [];
  delete process.env.NODE_TLS_REJECT_UNAUTHORIZED;
  return ['NODE_TLS_REJECT_UNAUTHORIZED=0 is ignored; to trust a private CA, set NODE_EXTRA_CA_CERTS'];
}
