/**
 * The serving certificate of the client port, and its TLS session ticket keys. The files are reloaded
 * periodically, so renewal needs no restart. Invalid files leave the current certificate in use.
 */
import { createPrivateKey, hkdfSync, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { ClusterKeys } from '../stream/cluster-keys.js';

export interface CertificateFiles {
  tlsCert: string;
  tlsKey: string;
}

/** The certificate files are unreadable or invalid. The message describes what to fix. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
}

export interface CertificateReloadListener {
  /**
   * Called when a new certificate takes effect. `expiresAt` is its expiry time in milliseconds since the Unix
   * epoch.
   */
  changed(expiresAt: number): void;
  refused(reason: string): void;
}

/**
 * TLS settings of the client port. The P-384 curve is excluded, because Node.js clients offer it first and it
 * raises the CPU time of a handshake from 1 ms to 4 ms. Without a session ID context, a socket that also accepts
 * pre-shared keys resumes no session.
 */
const settings = { minVersion: 'TLSv1.2', ecdhCurve: 'X25519:P-256', sessionIdContext: 'kvorum' } as const;
const reloadIntervalMs = 10_000;
/**
 * Interval at which the TLS certificate files are polled until a usable certificate has been loaded, in
 * milliseconds. It is shorter than the normal reload interval, because TLS clients cannot connect in the
 * meantime.
 */
const initialPollMs = 1_000;
const ticketKeyBytes = 48;
/** The extended key usages `serverAuth` and `anyExtendedKeyUsage` (RFC 5280, section 4.2.1.12). */
const serverUsages = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0'];

export class ServerCertificate {
  /** The TLS context with the current certificate; null until a usable certificate has been loaded. */
  context: SecureContext | null = null;
  /** Expiry time in milliseconds since the Unix epoch; 0 without a certificate. */
  expiresAt = 0;
  private startsAt = 0;
  private contents = '';
  private rejection = '';

  /**
   * @param keys - The cluster keys, from which the session ticket keys are derived.
   * @param wall - Returns the time in milliseconds since 1970.
   */
  constructor(
    private readonly files: CertificateFiles,
    private readonly keys: Pick<ClusterKeys, 'all'> | null,
    private readonly wall: () => number = Date.now,
  ) {}

  /**
   * An error message if the TLS certificate files failed to load, or if the certificate in use is expired or
   * not yet valid. Empty otherwise.
   */
  get problem(): string {
    if (this.rejection !== '' || this.context === null) return this.rejection;
    const reason = validityProblem(this.startsAt, this.expiresAt, this.wall());
    return reason === '' ? '' : `${this.files.tlsCert} is in use, but ${reason}`;
  }

  /**
   * Loads the TLS certificate and private key from their files, and starts using them. A certificate that is
   * expired or not yet valid is accepted only if no other certificate is in use. Otherwise it is rejected,
   * and the next call checks it again.
   *
   * @returns Whether the certificate changed.
   * @throws {@link CertificateError} if the files are rejected. The previous certificate stays in use.
   */
  read(): boolean {
    try {
      this.rejection = '';
      return this.load();
    } catch (error) {
      if (error instanceof CertificateError) this.rejection = error.message;
      throw error;
    }
  }

  private load(): boolean {
    const [cert, key] = [readPemFile(this.files.tlsCert), readPemFile(this.files.tlsKey)];
    const [shared] = this.keys?.all ?? [];
    const contents = [cert, key, shared?.identity].join('\0');
    if (contents === this.contents) return false;
    const ticketKeys = shared === undefined ? {} : { ticketKeys: deriveTicketKeys(shared.secret) };
    try {
      const { startsAt, expiresAt } = validate(cert, key);
      const reason = validityProblem(startsAt, expiresAt, this.wall());
      if (this.context !== null && reason !== '') throw new Error(reason);
      this.context = createSecureContext({ cert, key, ...settings, ...ticketKeys });
      this.startsAt = startsAt;
      this.expiresAt = expiresAt;
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      const { tlsCert, tlsKey } = this.files;
      throw new CertificateError(`TLS files ${tlsCert}, ${tlsKey} cannot be used: ${reason}`, { cause });
    }
    this.contents = contents;
    return true;
  }

  /**
   * Loads the files, then keeps polling them. Reports every change to `listener`, and each distinct error
   * once.
   */
  watch(listener: CertificateReloadListener): void {
    let lastError = '';
    const poll = () => {
      try {
        if (this.read()) listener.changed(this.expiresAt);
        lastError = '';
      } catch (error) {
        if (!(error instanceof CertificateError)) throw error;
        if (error.message !== lastError) listener.refused(error.message);
        lastError = error.message;
      }
      setTimeout(poll, this.context === null ? initialPollMs : reloadIntervalMs).unref();
    };
    poll();
  }
}

/** Validates the certificate files. Returns an error message, or '' if they are usable. */
export function validateCertificateFiles(files: CertificateFiles): string {
  try {
    new ServerCertificate(files, null).read();
    return '';
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Returns why a worker would reject a certificate chain and key in PEM format, or '' if it would use them.
 *
 * @param now - The current time, in Unix milliseconds.
 */
export function servingCertificateProblem({ cert, key }: { cert: string; key: string }, now: number): string {
  try {
    const { startsAt, expiresAt } = validate(cert, key);
    createSecureContext({ cert, key, ...settings });
    return validityProblem(startsAt, expiresAt, now);
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Checks that the private key matches the certificate and that the certificate may be used by a TLS server,
 * and throws if not. Returns the start and end of the validity period, in Unix milliseconds.
 */
function validate(cert: string, key: string): { startsAt: number; expiresAt: number } {
  const certificate = new X509Certificate(cert);
  // createSecureContext compares the two only if their key types are equal.
  if (!certificate.checkPrivateKey(createPrivateKey(key)))
    throw new Error('the private key does not match the certificate');
  const usages = certificate.keyUsage as string[] | undefined;
  if (usages?.some((usage) => serverUsages.includes(usage)) === false)
    throw new Error('the extended key usage of the certificate does not include serverAuth');
  return { startsAt: Date.parse(certificate.validFrom), expiresAt: Date.parse(certificate.validTo) };
}

function validityProblem(startsAt: number, expiresAt: number, now: number): string {
  if (expiresAt < now) return 'it has expired';
  return startsAt > now ? `it is not valid before ${new Date(startsAt).toISOString()}` : '';
}

/**
 * Derives the session ticket keys from the cluster key, so that a client can resume its session on any
 * worker.
 */
function deriveTicketKeys(secret: Buffer): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', 'session tickets of clients', ticketKeyBytes));
}

function readPemFile(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CertificateError(`the certificate cannot be read: ${reason}`, { cause });
  }
}
