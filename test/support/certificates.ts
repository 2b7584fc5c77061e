/** Creates TLS certificates in a temporary directory, issued by a throwaway CA. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { issueCertificate, createCa } from '../../platform/tls/built-in-ca.js';
import type { CertificateFiles } from '../../platform/tls/server-certificate.js';

export const localNames = ['localhost', '127.0.0.1', '::1'];

export class CertificateDirectory {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'kvorum-tls-'));
  readonly authority = createCa('Test', Date.now());
  readonly ca = this.authority.cert;
  readonly caFile = this.write('ca.crt', this.ca);
  readonly files: CertificateFiles = { tlsCert: this.of('tls.crt'), tlsKey: this.of('tls.key') };

  constructor() {
    this.renew();
  }

  /** Replaces the certificate and its private key with newly issued ones. */
  renew(names = localNames): void {
    const { cert, key } = issueCertificate(this.authority, names, Date.now());
    this.write('tls.key', key);
    this.write('tls.crt', cert);
  }

  write(name: string, text: string): string {
    writeFileSync(this.of(name), text);
    return this.of(name);
  }

  of(name: string): string {
    return path.join(this.directory, name);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
