/** Issues the serving certificate for `npm start -- --tls`, signed by a CA stored in the data directory. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import type { CertificateFiles } from '../../platform/tls/server-certificate.js';
import {
  isValidCertificate,
  isValidCa,
  issueCertificate,
  createCa,
  type CertificateWithKey,
} from '../../platform/tls/built-in-ca.js';

const wildcardAddresses = new Set(['0.0.0.0', '::']);

/**
 * Returns the certificate files, creating or renewing them as needed. `ca` is the file that clients must
 * trust.
 *
 * @param host - The address on which the workers listen.
 */
export function ensureLocalCertificate(
  dataDirectory: string,
  host: string,
  now = Date.now(),
): CertificateFiles & { ca: string } {
  const directory = path.resolve(dataDirectory, 'tls');
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const names = [...new Set(['localhost', '127.0.0.1', '::1', hostname(), host])];
  const hostNames = names.filter((name) => !wildcardAddresses.has(name));
  const authority =
    readIfUsable(directory, 'ca', (found) => isValidCa(found, now)) ??
    writeCertificate(directory, 'ca', createCa(`Kvorum on ${hostname()}`, now));
  const isValid =
    readIfUsable(directory, 'tls', (found) => isValidCertificate(found, authority, hostNames, now)) !== null;
  if (!isValid) writeCertificate(directory, 'tls', issueCertificate(authority, hostNames, now));
  const file = (name: string) => path.join(directory, name);
  return { tlsCert: file('tls.crt'), tlsKey: file('tls.key'), ca: file('ca.crt') };
}

function readIfUsable(
  directory: string,
  name: string,
  isUsable: (found: CertificateWithKey) => boolean,
): CertificateWithKey | null {
  const [cert, key] = [`${name}.crt`, `${name}.key`].map((file) => path.join(directory, file));
  if (cert === undefined || key === undefined || !existsSync(cert) || !existsSync(key)) return null;
  const found = { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') };
  return isUsable(found) ? found : null;
}

function writeCertificate(
  directory: string,
  name: string,
  certificate: CertificateWithKey,
): CertificateWithKey {
  for (const [extension, text] of [
    ['key', certificate.key],
    ['crt', certificate.cert],
  ] as const) {
    const file = path.join(directory, `${name}.${extension}`);
    writeFileSync(`${file}.new`, text, { mode: extension === 'key' ? 0o600 : 0o644, flush: true });
    renameSync(`${file}.new`, file);
  }
  return certificate;
}
