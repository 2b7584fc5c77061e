/** Creates the client TLS policy from the settings, reloads the certificate, and logs plaintext clients. */
import { effectiveTlsMode, type TlsValues } from '../../../platform/configuration/tls-settings.js';
import type { Logger } from '../../../platform/logger.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { ServerCertificate } from '../../../platform/tls/server-certificate.js';
import type { RejectedConfiguration } from '../../telemetry/status/rejected-configuration.js';
import { ClientTls } from './client-tls.js';

const plaintextWarningIntervalMs = 60_000;

/** Creates the `ClientTls`. `keys` are the cluster keys, or null if the cluster has none. */
export function createClientTls(
  values: TlsValues,
  keys: ClusterKeys | null,
  logger: Logger,
  rejected: RejectedConfiguration,
): ClientTls {
  const certificate = values.tlsCert === '' ? null : new ServerCertificate(values, keys);
  const tls = new ClientTls(effectiveTlsMode(values), certificate, keys);
  rejected.track('certificate', () => (tls.mode === 'none' ? '' : (certificate?.problem ?? '')));
  certificate?.watch({
    changed: (endsAt) =>
      logger.info('serving certificate loaded', {
        event: 'certificate_loaded',
        expiresAt: new Date(endsAt).toISOString(),
      }),
    refused(reason) {
      const isFirst = certificate.context === null;
      logger.warn(
        isFirst
          ? 'certificate rejected; TLS is unavailable'
          : 'certificate rejected; keeping the previous one',
        {
          event: 'certificate_rejected',
          reason,
        },
      );
    },
  });
  setInterval(() => {
    const addresses = tls.takePlaintextAddresses();
    if (addresses.length > 0)
      logger.warn('clients are using plaintext', { event: 'plaintext_clients', addresses: addresses.join() });
  }, plaintextWarningIntervalMs).unref();
  return tls;
}
