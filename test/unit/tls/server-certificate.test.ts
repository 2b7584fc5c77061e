/**
 * Tests certificate reloading: which certificates replace the active one, and how the others are reported.
 */
import { generateKeyPairSync } from 'node:crypto';
import { rmSync } from 'node:fs';
import { afterAll, beforeEach, expect, it } from '@jest/globals';
import { issueCertificate, type CertificateWithKey } from '../../../platform/tls/built-in-ca.js';
import { CertificateError, ServerCertificate } from '../../../platform/tls/server-certificate.js';
import { CertificateDirectory, localNames } from '../../support/certificates.js';

const dayMs = 86_400_000;
const directory = new CertificateDirectory();
const issued = (days: number) => issueCertificate(directory.authority, localNames, Date.now() + days * dayMs);
const good = issued(0);
const rsaKey = generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey.export({
  type: 'pkcs8',
  format: 'pem',
});
let now: number;
let certificate: ServerCertificate;

function install({ cert, key }: CertificateWithKey): void {
  directory.write('tls.crt', cert);
  directory.write('tls.key', key);
}

beforeEach(() => {
  now = Date.now();
  install(good);
  certificate = new ServerCertificate(directory.files, null, () => now);
  certificate.read();
});
afterAll(() => directory.remove());

it.each<[string, () => void, string]>([
  ['a key of another algorithm', () => install({ ...good, key: rsaKey }), 'does not match'],
  ['the key of another certificate', () => install({ ...good, key: issued(0).key }), 'does not match'],
  ['a certificate that is not valid yet', () => install(issued(1)), 'not valid before'],
  ['an expired certificate', () => install(issued(-400)), 'has expired'],
  ['a truncated certificate', () => install({ ...good, cert: good.cert.slice(0, 200) }), 'cannot be used'],
  ['an empty key', () => install({ ...good, key: '' }), 'cannot be used'],
  ['a deleted file', () => rmSync(directory.files.tlsCert), 'cannot be read'],
])(
  'the server keeps its working certificate and reports %s until it is corrected',
  (_title, damage, problem) => {
    const { context, expiresAt: endsAt } = certificate;
    damage();
    expect(() => certificate.read()).toThrow(CertificateError);
    expect(certificate.context).toBe(context);
    expect([certificate.expiresAt, certificate.problem]).toEqual([endsAt, expect.stringContaining(problem)]);
    install(good);
    expect([certificate.read(), certificate.problem]).toEqual([false, '']);
  },
);

it('the server switches to a not-yet-valid certificate once it becomes valid', () => {
  install(issued(1));
  expect(() => certificate.read()).toThrow('not valid before');
  now += dayMs;
  expect([certificate.read(), certificate.problem]).toEqual([true, '']);
});

it('the server uses a certificate that is not valid yet if it has no other, and reports this', () => {
  install(issued(1));
  const first = new ServerCertificate(directory.files, null, () => now);
  expect([first.read(), first.problem]).toEqual([true, expect.stringContaining('not valid before')]);
  now += dayMs;
  expect(first.problem).toBe('');
});

it('the server reports a problem once the certificate in use has expired', () => {
  now = certificate.expiresAt + 1;
  expect(certificate.problem).toContain('is in use, but it has expired');
});
