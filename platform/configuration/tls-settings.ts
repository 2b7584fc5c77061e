/** TLS settings of a worker's client port. The launcher forwards them. */
import type { CertificateFiles } from '../tls/server-certificate.js';
import { enumSetting, stringSetting, type Setting } from './setting.js';

/** The client TLS modes. `optional` accepts both TLS and plaintext on the same port. */
export const tlsModes = ['none', 'optional', 'required'] as const;
export type TlsMode = (typeof tlsModes)[number];

const mode: Setting<TlsMode | null> = {
  ...enumSetting({
    description:
      'TLS mode of the client port; optional also accepts plaintext (default: required if --tls has no value or --tls-cert is set, otherwise none)',
    default: 'required',
    choices: tlsModes,
  }),
  presetText: 'required',
  defaultText: null,
  defaultValue: null,
};

export const tlsSettings = {
  tls: mode,
  tlsCert: stringSetting({
    description: 'PEM file with the serving certificate and its intermediates; reloaded when it changes',
    default: '',
    placeholder: 'FILE',
  }),
  tlsKey: stringSetting({
    description: 'PEM file with the private key of the serving certificate',
    default: '',
    placeholder: 'FILE',
  }),
};

export type TlsSettingValues = CertificateFiles & { tls: TlsMode | null };

/** Returns the effective TLS mode, which defaults to `required` if a certificate is configured. */
export function effectiveTlsMode({ tls, tlsCert }: TlsSettingValues): TlsMode {
  return tls ?? (tlsCert === '' ? 'none' : 'required');
}

/**
 * Validates the TLS settings and returns one message per problem.
 *
 * @param generatesCertificate - Whether the caller generates a certificate if none is configured.
 */
export function validateTlsSettings(
  { tls, tlsCert, tlsKey }: TlsSettingValues,
  generatesCertificate = false,
): string[] {
  if ((tlsCert === '') !== (tlsKey === '')) return ['--tls-cert and --tls-key must be specified together'];
  const isMissing = tlsCert === '' && tls !== null && tls !== 'none' && !generatesCertificate;
  return isMissing ? [`--tls ${tls} requires --tls-cert and --tls-key`] : [];
}
