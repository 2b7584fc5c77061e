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

const everywhere = new Set(['0.0.0.0', '::']);

/**
 * Returns the certificate files, creating or renewing them as needed. `ca` is the file that clients must
 * trust.
 *
 * @param host - The address on which the workers listen.
 */
export function ensureLocalCertificate(
  folder: string,
  host: string,
  now = Date.now(),
): CertificateFiles & { ca: string } {
  const place = path.resolve(folder, 'tls');
  mkdirSync(place, { recursive: true, mode: 0o700 });
  const names = [...new Set(['localhost', '127.0.0.1', '::1', hostname(), host])];
  const wanted = names.filter((name) => !everywhere.has(name));
  const authority =
    kept(place, 'ca', (found) => isValidCa(found, now)) ??
    written(place, 'ca', createCa(`Kvorum on ${hostname()}`, now));
  const isKept = kept(place, 'tls', (found) => isValidCertificate(found, authority, wanted, now)) !== null;
  if (!isKept) written(place, 'tls', issueCertificate(authority, wanted, now));
  const file = (name: string) => path.join(place, name);
  return { tlsCert: file('tls.crt'), tlsKey: file('tls.key'), ca: file('ca.crt') };
}

function kept(
  place: string,
  name: string,
  isUsable: (found: CertificateWithKey) => boolean,
): CertificateWithKey | null {
  const [cert, key] = [`${name}.crt`, `${name}.key`].map((file) => path.join(place, file));
  if (cert === undefined || key === undefined || !existsSync(cert) || !existsSync(key)) return null;
  const found = { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') };
  return isUsable(found) ? found : null;
}

function written(place: string, name: string, made: CertificateWithKey): CertificateWithKey {
  for (const [end, text] of [
    ['key', made.key],
    ['crt', made.cert],
  ] as const) {
    const file = path.join(place, `${name}.${end}`);
    writeFileSync(`${file}.new`, text, { mode: end === 'key' ? 0o600 : 0o644, flush: true });
    renameSync(`${file}.new`, file);
  }
  return made;
}
