/**
 * A self-signed certificate authority (CA) for a cluster that has no external issuer. It
 * signs every serving certificate of the cluster, so clients need to trust only its certificate.
 */
import { createPrivateKey, generateKeyPairSync, X509Certificate, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { encodeCertificate } from './certificate-encoder.js';
import { readIssuerFields } from './issuer-fields.js';

/** A certificate and its private key, both in PEM format. */
export interface CertificateWithKey {
  cert: string;
  key: string;
}

const dayMs = 86_400_000;
const caValidityDays = 3_650;
const serverValidityDays = 365;
/**
 * A serving certificate is renewed this long before it expires, which leaves months to notice a failed
 * renewal.
 */
const renewBeforeDays = 122;
/** A CA is replaced this long before it expires, so that it can always issue a certificate of full validity. */
const caRenewBeforeDays = serverValidityDays;
/** Certificates are backdated by this much, because clients' clocks may be behind. */
const backdateMs = 3_600_000;
const maxNameLength = 64;

/** Creates a self-signed CA. `now` is in milliseconds since the Unix epoch. */
export function createCa(name: string, now: number): CertificateWithKey {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const subject = name.slice(0, maxNameLength);
  const times = { from: now - backdateMs, to: now + caValidityDays * dayMs };
  const contents = { subject, issuer: null, publicKey, ...times, names: null };
  return { cert: encodeCertificate(contents, privateKey), key: toPem(privateKey) };
}

/** Issues a serving certificate for `names`. The first name becomes its common name. */
export function issueCertificate(
  ca: CertificateWithKey,
  names: readonly string[],
  now: number,
): CertificateWithKey {
  const issuer = new X509Certificate(ca.cert);
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const contents = {
    subject: (names[0] ?? '').slice(0, maxNameLength),
    issuer: readIssuerFields(issuer),
    publicKey,
    from: now - backdateMs,
    to: Math.min(now + serverValidityDays * dayMs, Date.parse(issuer.validTo)),
    names,
  };
  return { cert: encodeCertificate(contents, createPrivateKey(ca.key)), key: toPem(privateKey) };
}

/**
 * Whether the certificate is signed by `ca`, matches its key, covers `names` and is not due for
 * renewal.
 */
export function isValidCertificate(
  { cert, key }: CertificateWithKey,
  ca: CertificateWithKey,
  names: readonly string[],
  now: number,
): boolean {
  try {
    const certificate = new X509Certificate(cert);
    const issuer = new X509Certificate(ca.cert);
    const altNames = certificate.subjectAltName?.split(', ').map((name) => name.replace(/^DNS:/, '')) ?? [];
    const isCovered = (name: string) =>
      altNames.includes(name) || (isIP(name) !== 0 && certificate.checkIP(name) !== undefined);
    // A certificate cannot outlive its CA, so renewal would not extend one that expires with the CA.
    const requiredUntil = Math.min(now + renewBeforeDays * dayMs, Date.parse(issuer.validTo));
    return (
      Date.parse(certificate.validTo) >= requiredUntil &&
      isTrustedCertificate({ cert, key }, [ca.cert], now) &&
      names.every(isCovered)
    );
  } catch {
    return false;
  }
}

/** Whether the certificate is unexpired, matches its key and is signed by one of the certificates `cas`. */
export function isTrustedCertificate(
  { cert, key }: CertificateWithKey,
  cas: readonly string[],
  now: number,
): boolean {
  try {
    const certificate = new X509Certificate(cert);
    const isIssuer = (ca: X509Certificate) => certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
    return (
      Date.parse(certificate.validTo) > now &&
      certificate.checkPrivateKey(createPrivateKey(key)) &&
      cas.some((ca) => isIssuer(new X509Certificate(ca)))
    );
  } catch {
    return false;
  }
}

/** Whether the certificate is an unexpired, self-signed CA certificate that matches its private key. */
export function isValidCa(ca: CertificateWithKey, now: number): boolean {
  return isTrustedCertificate(ca, [ca.cert], now) && new X509Certificate(ca.cert).ca;
}

/** Whether the CA is invalid or expires within a year. */
export function isCaDueForRenewal(ca: CertificateWithKey, now: number): boolean {
  return !isValidCa(ca, now + caRenewBeforeDays * dayMs);
}

/** Returns the certificates in a PEM text, in a canonical format. Malformed ones are omitted. */
export function splitCertificates(pem: string): string[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.flatMap((block) => {
    try {
      return [new X509Certificate(block).toString()];
    } catch {
      return [];
    }
  });
}

function toPem(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' });
}
