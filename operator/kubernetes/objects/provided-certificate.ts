/** A serving certificate that the administrator provides in `spec.clients.tlsSecretName`. */
import { X509Certificate } from 'node:crypto';
import { splitCertificates, type CertificateWithKey } from '../../../platform/tls/built-in-ca.js';

export interface ProvidedCertificate extends CertificateWithKey {
  /** The CA certificates that clients should trust, in PEM format; '' for a publicly trusted issuer. */
  bundle: string;
}

/** Returns the last certificate of a PEM chain if it is self-signed, and otherwise ''. */
export function chainRoot(chain: string): string {
  const last = splitCertificates(chain).at(-1);
  if (last === undefined) return '';
  const certificate = new X509Certificate(last);
  return certificate.verify(certificate.publicKey) ? last : '';
}

/** Whether a CA in `bundle` has signed a certificate of the PEM chain `chain`. */
export function isSignedByBundle(chain: string, bundle: string): boolean {
  const parse = (pem: string) => splitCertificates(pem).map((text) => new X509Certificate(text));
  const keys = parse(bundle).map(({ publicKey }) => publicKey);
  return parse(chain).some((certificate) => keys.some((key) => certificate.verify(key)));
}
