/**
 * A minimal encoder for X.509 certificates in DER (RFC 5280, X.690), sufficient for a cluster's own CA: P-256
 * keys, a common name, and the extensions that clients require. Parsing is left to Node.
 */
import { createHash, randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import type { IssuerFields } from './issuer-fields.js';

export interface CertificateContents {
  /** The subject's common name, for display only. */
  subject: string;
  /** The CA that signs the certificate; null for a self-signed certificate. */
  issuer: IssuerFields | null;
  publicKey: KeyObject;
  /** Start of the validity period, in milliseconds since the Unix epoch. */
  from: number;
  /** End of the validity period, in milliseconds since the Unix epoch. */
  to: number;
  /** Subject alternative names (host names and IP addresses); null for a CA certificate. */
  names: readonly string[] | null;
}

const sequence = (...parts: Uint8Array[]) => der(0x30, ...parts);
const octets = (content: Uint8Array) => der(0x04, content);
const bits = (unused: number, content: Uint8Array) => der(0x03, Buffer.of(unused), content);
const identifier = (hex: string) => der(0x06, Buffer.from(hex, 'hex'));

/** The signature algorithms ecdsa-with-SHA256 and sha256WithRSAEncryption, by the type of the CA's key. */
const algorithms = new Map<string | undefined, Buffer>([
  ['ec', sequence(identifier('2a8648ce3d040302'))],
  ['rsa', sequence(identifier('2a864886f70d01010b'), der(0x05))],
]);
const commonName = identifier('550403');
const serverAuth = identifier('2b06010505070301');
const isTrue = Buffer.of(0x01, 0x01, 0xff);

/** Returns a certificate in PEM format, signed with `issuerPrivateKey`, which must be an ECDSA or RSA key. */
export function encodeCertificate(contents: CertificateContents, issuerPrivateKey: KeyObject): string {
  const { subject, publicKey, from, to, names } = contents;
  const issuer = contents.issuer ?? { name: encodeName(subject), keyId: keyIdOf(publicKey) };
  const algorithm = algorithms.get(issuerPrivateKey.asymmetricKeyType);
  if (algorithm === undefined) throw new Error('the key of the CA must be an ECDSA or RSA key');
  const version = der(0xa0, der(0x02, Buffer.of(2)));
  const serial = randomBytes(16);
  // DER requires a minimal encoding, and the serial number must be positive.
  serial[0] = ((serial[0] ?? 0) & 0x3f) | 0x40;
  const extensions = [
    extension('551d0e', octets(keyIdOf(publicKey))),
    ...(issuer.keyId === null ? [] : [extension('551d23', sequence(der(0x80, issuer.keyId)))]),
    ...(names === null ? caExtensions() : serverExtensions(names)),
  ];
  const signed = sequence(
    version,
    der(0x02, serial),
    algorithm,
    issuer.name,
    sequence(encodeTime(from), encodeTime(to)),
    encodeName(subject),
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions)),
  );
  const certificate = sequence(signed, algorithm, bits(0, sign('sha256', signed, issuerPrivateKey)));
  const lines = certificate.toString('base64').match(/.{1,64}/g) ?? [];
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n');
}

/**
 * Returns the extensions of a CA certificate: basic constraints, and the key usages `keyCertSign` and
 * `cRLSign`.
 */
function caExtensions(): Buffer[] {
  return [extension('551d13', sequence(isTrue), true), extension('551d0f', bits(1, Buffer.of(0x06)), true)];
}

/** Returns the extensions of a TLS server certificate for `names`. */
function serverExtensions(names: readonly string[]): Buffer[] {
  const entries = names.map((name) => {
    return isIP(name) === 0 ? der(0x82, Buffer.from(name, 'latin1')) : der(0x87, addressBytes(name));
  });
  return [
    extension('551d13', sequence(), true),
    extension('551d0f', bits(7, Buffer.of(0x80)), true),
    extension('551d25', sequence(serverAuth)),
    extension('551d11', sequence(...entries)),
  ];
}

function extension(hex: string, value: Uint8Array, isCritical = false): Buffer {
  return sequence(identifier(hex), ...(isCritical ? [isTrue] : []), octets(value));
}

function encodeName(text: string): Buffer {
  return sequence(der(0x31, sequence(commonName, der(0x0c, Buffer.from(text, 'utf8')))));
}

/** Encodes a time as UTCTime through 2049 and as GeneralizedTime afterwards (RFC 5280, section 4.1.2.5). */
function encodeTime(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  return digits < '2050' ? der(0x17, Buffer.from(digits.slice(2))) : der(0x18, Buffer.from(digits));
}

function keyIdOf(key: KeyObject): Buffer {
  const encoded = key.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(encoded).digest().subarray(0, 20);
}

function addressBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number));
  // The URL parser converts an embedded IPv4 address (::ffff:10.1.2.3) to hexadecimal. It rejects zone IDs.
  const canonical = new URL(`http://[${address.replace(/%.*/, '')}]`).hostname.slice(1, -1);
  const [head = '', tail] = canonical.split('::');
  const groups = (text: string) => (text === '' ? [] : text.split(':').map((group) => parseInt(group, 16)));
  const [before, after] = [groups(head), groups(tail ?? '')];
  const between = Array<number>(8 - before.length - after.length).fill(0);
  return Buffer.from([...before, ...between, ...after].flatMap((group) => [group >> 8, group & 0xff]));
}

function der(tag: number, ...parts: Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}
