import { createPrivateKey, X509Certificate } from 'node:crypto';
import { describe, expect, it } from '@jest/globals';
import {
  isValidCertificate,
  isValidCa,
  issueCertificate,
  createCa,
} from '../../../platform/tls/built-in-ca.js';

const dayMs = 86_400_000;
const now = Date.parse('2026-03-01T00:00:00Z');
const names = ['kv.shop', '*.kv-worker.shop', 'localhost', '127.0.0.1', '::1', 'fe80::12:3'];
const authority = createCa('Kvorum shop/kv', now);
const server = issueCertificate(authority, names, now);

describe('the built-in certificate authority', () => {
  it('issues certificates that Node.js verifies for the requested names', () => {
    const [ca, known] = [new X509Certificate(authority.cert), new X509Certificate(server.cert)];
    expect([ca.ca, known.ca]).toEqual([true, false]);
    expect(known.checkIssued(ca)).toBe(true);
    expect(known.verify(ca.publicKey)).toBe(true);
    expect(known.checkPrivateKey(createPrivateKey(server.key))).toBe(true);
    expect(known.subject).toBe('CN=kv.shop');
    expect(known.issuer).toBe('CN=Kvorum shop/kv');
    for (const host of ['kv.shop', 'kv-worker-0.kv-worker.shop', 'localhost'])
      expect([host, known.checkHost(host) !== undefined]).toEqual([host, true]);
    for (const address of ['127.0.0.1', '::1', 'fe80::12:3'])
      expect([address, known.checkIP(address) !== undefined]).toEqual([address, true]);
    expect(known.checkHost('kv.other')).toBeUndefined();
  });

  it.each([
    ['::ffff:10.1.2.3', '::ffff:a01:203'],
    ['0:0:0:0:0:ffff:192.168.0.1', '::ffff:c0a8:1'],
    ['64:ff9b::1.2.3.4', '64:ff9b::102:304'],
    ['fe80::1%eth0', 'fe80::1'],
  ])('encodes the IPv6 address %s as %s', (name, address) => {
    const certificate = new X509Certificate(issueCertificate(authority, ['kv.shop', name], now).cert);
    expect(certificate.checkIP(address)).toBe(address);
  });

  it('has a ten-year root certificate, which may expire after 2050, and issues one-year certificates', () => {
    const days = (pem: string) => Math.round((Date.parse(new X509Certificate(pem).validTo) - now) / dayMs);
    expect([days(server.cert), days(authority.cert)]).toEqual([365, 3_650]);
    const late = createCa('late', Date.parse('2045-01-01T00:00:00Z'));
    expect(new X509Certificate(late.cert).validTo).toContain('2054');
  });

  it('detects certificates that are invalid or due for renewal', () => {
    const later = (days: number) => now + days * dayMs;
    expect(isValidCertificate(server, authority, names, later(240))).toBe(true);
    expect(isValidCertificate(server, authority, names, later(245))).toBe(false);
    expect(isValidCertificate(server, authority, [...names, 'kv.example'], now)).toBe(false);
    expect(isValidCertificate(server, createCa('another', now), names, now)).toBe(false);
    expect(isValidCertificate({ ...server, key: authority.key }, authority, names, now)).toBe(false);
    expect(isValidCertificate({ cert: 'nothing', key: '' }, authority, names, now)).toBe(false);
    expect([isValidCa(authority, now), isValidCa(server, now)]).toEqual([true, false]);
    expect([3_649, 3_651].map((days) => isValidCa(authority, later(days)))).toEqual([true, false]);
    const last = issueCertificate(authority, names, later(3_600));
    expect(isValidCertificate(last, authority, names, later(3_640))).toBe(true);
  });
});
