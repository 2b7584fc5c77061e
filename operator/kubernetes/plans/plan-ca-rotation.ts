/**
 * Plans the renewal of the serving certificate and the rotation of the CA that signs it.
 *
 * A rotation starts whenever the current CA is not the one that signed the serving certificate. It has three
 * steps, and the second and third each wait for the overlap period, so that mounted files are up to date:
 *
 *   1. Add the new CA to the bundle that clients trust.
 *   2. Replace the serving certificate with one that the new CA has signed.
 *   3. Remove the previous CAs from the bundle.
 *
 * The whole state is stored in the Secret of the serving certificate, so a rotation survives an operator
 * failover. No step needs the private key of a previous CA.
 */
import {
  isValidCertificate,
  isTrustedCertificate,
  splitCertificates,
  type CertificateWithKey,
} from '../../../platform/tls/built-in-ca.js';
import { servingCertificateProblem } from '../../../platform/tls/server-certificate.js';
import type { ProvidedCertificate } from '../objects/provided-certificate.js';

/** The contents of the Secret with the serving certificate. Missing fields are ''. */
export interface ServingState extends CertificateWithKey {
  /** The CA certificates that clients should trust, in PEM format. */
  bundle: string;
  /** When the last step reached all ConfigMaps, in Unix milliseconds; null if it has not yet. */
  publishedAt: number | null;
}

export interface CaRotationInput {
  authority: CertificateWithKey;
  serving: ServingState;
  hosts: readonly string[];
  overlapMs: number;
  /** The current time, in Unix milliseconds. */
  now: number;
}

/** A change of the serving certificate's Secret. `bundle` is the new bundle. */
export interface CaRotationStep {
  /** `renew` issues a certificate outside a rotation. `switch` issues the first one of a new CA. */
  type: 'renew' | 'add' | 'switch' | 'remove';
  bundle: string;
}

/** Returns the next change, or null if none is due. */
export function planCaRotation(input: CaRotationInput): CaRotationStep | null {
  const { authority, serving, hosts, overlapMs, now } = input;
  const [current = ''] = splitCertificates(authority.cert);
  const trusted = splitCertificates(serving.bundle);
  const previous = trusted.filter((certificate) => certificate !== current);
  const bundle = [current, ...previous].join('');
  const hasOverlapped = serving.publishedAt !== null && now - serving.publishedAt >= overlapMs;
  const isCurrent = isValidCertificate(serving, authority, hosts, now);
  if (!isCurrent) {
    const isFromPrevious =
      !isTrustedCertificate(serving, [current], now) && isTrustedCertificate(serving, previous, now);
    // Clients reject the certificate already, or accept its replacement, so waiting has no benefit.
    if (!isFromPrevious) return { type: 'renew', bundle };
  }
  if (!trusted.includes(current)) return { type: 'add', bundle };
  if (!hasOverlapped) return null;
  if (!isCurrent) return { type: 'switch', bundle };
  return previous.length === 0 ? null : { type: 'remove', bundle: current };
}

/**
 * Returns the next change towards a certificate that the administrator provides, or null if none is due. If
 * its CA is new, the steps are those of a rotation.
 */
export function planProvidedCertificate(
  provided: ProvidedCertificate,
  { serving, overlapMs, now }: Pick<CaRotationInput, 'serving' | 'overlapMs' | 'now'>,
): CaRotationStep | null {
  const [wanted, trusted] = [splitCertificates(provided.bundle), splitCertificates(serving.bundle)];
  const previous = trusted.filter((certificate) => !wanted.includes(certificate));
  const bundle = [...wanted, ...previous].join('');
  const isCurrent = serving.cert === provided.cert && serving.key === provided.key;
  const hasNewCa = wanted.some((certificate) => !trusted.includes(certificate));
  const isSameCa = !hasNewCa && previous.length === 0;
  const cannotOverlap =
    wanted.length === 0 || trusted.length === 0 || servingCertificateProblem(serving, now) !== '';
  if (!isCurrent && (isSameCa || cannotOverlap)) return { type: 'renew', bundle };
  if (hasNewCa) return { type: 'add', bundle };
  if (serving.publishedAt === null || now - serving.publishedAt < overlapMs) return null;
  if (!isCurrent) return { type: 'switch', bundle };
  return previous.length === 0 || wanted.length === 0 ? null : { type: 'remove', bundle: wanted.join('') };
}

/** Whether the bundle contains a previous CA, so that further steps will follow. */
export function isRotating({ bundle }: ServingState): boolean {
  return splitCertificates(bundle).length > 1;
}
