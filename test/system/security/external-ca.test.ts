/**
 * Certificates that the operator signs with a CA created by OpenSSL pass OpenSSL's strict verification.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { issueCertificate, isValidCa, isValidCertificate } from '../../../platform/tls/built-in-ca.js';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-ca-'));
const openssl = (line: string) =>
  execFileSync('openssl', line.split(' '), { cwd: directory, encoding: 'utf8', stdio: 'pipe' });
const read = (name: string) => readFileSync(path.join(directory, name), 'utf8');

afterAll(() => rmSync(directory, { recursive: true }));

it.each(['rsa:2048', 'ec -pkeyopt ec_paramgen_curve:P-384'])('signs with a CA of the type %s', (type) => {
  const contents = '-subj /C=DE/O=Acme/CN=Root -addext keyUsage=critical,keyCertSign';
  openssl(`req -x509 -newkey ${type} -nodes -keyout ca.key -out ca.crt -days 30 ${contents}`);
  const ca = { cert: read('ca.crt'), key: read('ca.key') };
  const now = Date.now();
  const server = issueCertificate(ca, ['kv'], now);
  expect([isValidCa(ca, now), isValidCertificate(server, ca, ['kv'], now)]).toEqual([true, true]);
  writeFileSync(path.join(directory, 'tls.crt'), server.cert);
  const verify = 'verify -x509_strict -purpose sslserver -verify_hostname kv -CAfile ca.crt tls.crt';
  expect(openssl(verify)).toBe('tls.crt: OK\n');
});
