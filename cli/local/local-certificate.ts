/** Issues the serving certificate for `npm start -- --tls`, signed by a CA stored in the data directory. */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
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
import { replaceFile } from '../../platform/file-sync.js';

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
  const [caPath, servingPath] = [path.join(directory, 'ca'), path.join(directory, 'tls')];
  let authority = readPair(caPath);
  if (authority === null || !isValidCa(authority, now)) {
    authority = createCa(`Kvorum on ${hostname()}`, now);
    writePair(caPath, authority);
  }
  const serving = readPair(servingPath);
  if (serving === null || !isValidCertificate(serving, authority, hostNames, now))
    writePair(servingPath, issueCertificate(authority, hostNames, now));
  return { tlsCert: `${servingPath}.crt`, tlsKey: `${servingPath}.key`, ca: `${caPath}.crt` };
}

/** Reads the files `BASE.crt` and `BASE.key`. Returns null if either is missing. */
function readPair(base: string): CertificateWithKey | null {
  if (!existsSync(`${base}.crt`) || !existsSync(`${base}.key`)) return null;
  return { cert: readFileSync(`${base}.crt`, 'utf8'), key: readFileSync(`${base}.key`, 'utf8') };
}

function writePair(base: string, { cert, key }: CertificateWithKey): void {
  replaceFile(`${base}.key`, key, 0o600);
  replaceFile(`${base}.crt`, cert, 0o644);
}
