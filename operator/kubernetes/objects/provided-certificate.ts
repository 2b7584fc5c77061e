/** Validates a serving certificate that the administrator provides in `spec.clients.tlsSecretName`. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { splitCertificates, type CertificateWithKey } from '../../../platform/tls/built-in-ca.js';

export interface ProvidedCertificate extends CertificateWithKey {
  /** The CA certificates that clients should trust, in PEM format; '' for a publicly trusted issuer. */
  bundle: string;
}

/** Returns why the workers cannot serve a certificate, as a statement about its Secret, or '' if they can. */
export function keyPairProblem({ cert, key }: CertificateWithKey, now: number): string {
  try {
    const certificate = new X509Certificate(cert);
    if (!certificate.checkPrivateKey(createPrivateKey(key)))
      return 'has a tls.key that does not match tls.crt';
    const { validFrom, validTo } = certificate;
    if (Date.parse(validFrom) > now) return `has a certificate that is not valid before ${validFrom}`;
    return Date.parse(validTo) > now ? '' : `has a certificate that expired on ${validTo}`;
  } catch {
    return 'must contain a PEM certificate in tls.crt and an unencrypted PEM private key in tls.key';
  }
}

/** Returns the last certificate of a PEM chain if it is self-signed, and otherwise ''. */
export function chainRoot(chain: string): string {
  const last = splitCertificates(chain).at(-1);
  if (last === undefined) return '';
  const certificate = new X509Certificate(last);
  return certificate.verify(certificate.publicKey) ? last : '';
}
