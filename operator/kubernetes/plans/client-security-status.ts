/**
 * Builds the explanation in the `Secured` condition when the client port lacks authentication or TLS,
 * including how to fix it.
 */
import { parseAccessStatus } from '../access/access-status.js';
import type { ObservedState } from '../objects/observed-state.js';

const howTo = "See 'Enable authentication and TLS on an existing cluster' in docs/how-to/authentication.md";

/** Returns the most serious security risk of the client port, or null if it requires both a token and TLS. */
export function findClientSecurityRisk({
  cluster,
  certificateProblem,
}: Pick<ObservedState, 'cluster' | 'certificateProblem'>): { reason: string; message: string } | null {
  const { auth, tls } = cluster.spec;
  if (certificateProblem !== '') return { reason: 'NoCertificate', message: certificateProblem };
  if (auth !== 'enforce') {
    return {
      reason: 'ClientAuthNotEnforced',
      message: `Any client that can reach the cluster can read and write all keys: spec.clients.auth is ${auth}. ${howTo}`,
    };
  }
  const published = parseAccessStatus(cluster.status)?.mode ?? auth;
  if (published !== auth) {
    const message = `Workers still use auth mode ${published}: the access policy has not been published yet`;
    return { reason: 'PolicyPending', message };
  }
  if (tls === 'required') return null;
  const message = `Tokens and values may be sent in plaintext: spec.clients.tls is ${tls}. ${howTo}`;
  return { reason: 'ClientTLSNotRequired', message };
}
