/**
 * Decides whether the HTTP API's port accepts TLS, plaintext or both. The first byte of a connection shows
 * whether it uses TLS, so one port can serve both. A running cluster can thus move from the TLS mode `none`
 * through `optional` to `required`.
 *
 * In every mode, the cluster's own processes can connect with TLS. They use their shared secret (the cluster
 * key) instead of a certificate.
 */
import type { Socket } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { KvorumError } from '../../../core/errors.js';
import {
  effectiveTlsMode,
  type TlsMode,
  type TlsSettingValues,
} from '../../../platform/configuration/tls-settings.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { ServerCertificate } from '../../../platform/tls/server-certificate.js';
import type { Logger } from '../../../platform/logger.js';
import type { ConfigRejectionTracker } from '../../telemetry/status/rejected-configuration.js';

const clusterKeyTlsOptions = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
const addressesMax = 20;

export class ClientTls {
  /** Counts of plaintext requests received while TLS is enabled. */
  readonly plaintextCounts = { served: 0, rejected: 0 };
  private readonly addresses = new Set<string>();
  private readonly keyContext: SecureContext | null;

  constructor(
    /** The TLS mode of the client port. It may be changed at runtime. */
    public mode: TlsMode,
    private readonly certificate: Pick<ServerCertificate, 'context' | 'expiresAt'> | null,
    private readonly keys: Pick<ClusterKeys, 'secretOf'> | null,
  ) {
    this.keyContext = keys === null ? null : createSecureContext(clusterKeyTlsOptions);
  }

  /** TLS context for the next handshake, or null if neither a certificate nor a cluster key is in use. */
  get context(): SecureContext | null {
    const own = this.mode === 'none' ? undefined : this.certificate?.context;
    return own ?? this.keyContext;
  }

  /** Expiry time of the certificate in Unix milliseconds, or 0 if there is no certificate. */
  get certificateExpiresAt(): number {
    return this.certificate?.expiresAt ?? 0;
  }

  /** Whether TLS is required but no certificate is loaded yet. */
  get isCertificateMissing(): boolean {
    return this.mode === 'required' && (this.certificate?.context ?? null) === null;
  }

  secretOf(identity: string): Buffer | null {
    return this.keys?.secretOf(identity) ?? null;
  }

  /** The error with which plaintext requests are rejected, or null if they are allowed. */
  get plaintextRejection(): KvorumError | null {
    if (this.mode !== 'required') return null;
    return new KvorumError('tls-required', 'Nothing was applied: this cluster requires TLS. Use https://.');
  }

  /** Records a plaintext request. Throws `tls-required` if plaintext is not allowed. */
  admitPlaintext({ remoteAddress = '' }: Pick<Socket, 'remoteAddress'>): void {
    if (this.addresses.size < addressesMax) this.addresses.add(remoteAddress);
    const rejection = this.plaintextRejection;
    this.plaintextCounts[rejection === null ? 'served' : 'rejected'] += 1;
    if (rejection !== null) throw rejection;
  }

  /**
   * Returns and clears the recorded addresses of clients that connected without TLS. Administrators use them
   * to find such clients before making TLS mandatory.
   */
  takePlaintextAddresses(): string[] {
    const taken = [...this.addresses];
    this.addresses.clear();
    return taken;
  }
}

const plaintextWarningIntervalMs = 60_000;

/** Creates the `ClientTls`. `keys` are the cluster keys, or null if the cluster has none. */
export function createClientTls(
  values: TlsSettingValues,
  keys: ClusterKeys | null,
  logger: Logger,
  rejected: ConfigRejectionTracker,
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
        { event: 'certificate_rejected', reason },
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
