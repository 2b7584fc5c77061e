/** TLS settings of a worker's client port. The launcher forwards them. */
import type { CertificateFiles } from '../tls/server-certificate.js';
import { choice, text } from './setting.js';
import type { Setting } from './setting.js';

/** The client TLS modes. `optional` accepts both TLS and plaintext on the same port. */
export const tlsModes = ['none', 'optional', 'required'] as const;
export type TlsMode = (typeof tlsModes)[number];

const mode: Setting<TlsMode | null> = {
  ...choice({
    description: 'whether clients must use TLS, may, or cannot; alone, and with a certificate, they must',
    default: 'required',
    choices: tlsModes,
  }),
  textAlone: 'required',
  defaultText: null,
  defaultValue: null,
};

export const tlsSettings = {
  tls: mode,
  tlsCert: text({
    description:
      'certificate that clients see, with those between it and its CA (PEM); read again when it changes',
    default: '',
    placeholder: 'FILE',
  }),
  tlsKey: text({ description: 'its private key (PEM)', default: '', placeholder: 'FILE' }),
};

export type TlsValues = CertificateFiles & { tls: TlsMode | null };

/** Returns the effective TLS mode, which defaults to `required` if a certificate is configured. */
export function tlsModeOf({ tls, tlsCert }: TlsValues): TlsMode {
  return tls ?? (tlsCert === '' ? 'none' : 'required');
}

/**
 * Validates the TLS settings and returns one message per problem.
 *
 * @param hasOwn - Whether the caller generates a certificate if none is configured.
 */
export function tlsProblems({ tls, tlsCert, tlsKey }: TlsValues, hasOwn = false): string[] {
  if ((tlsCert === '') !== (tlsKey === '')) return ['--tls-cert and --tls-key go together'];
  const isMissing = tlsCert === '' && tls !== null && tls !== 'none' && !hasOwn;
  return isMissing ? [`--tls ${tls} needs --tls-cert and --tls-key`] : [];
}
