/**
 * Reads the fields of a CA certificate that the certificates it signs must repeat byte for byte. Node.js
 * exposes neither of them in DER.
 */
import type { X509Certificate } from 'node:crypto';

export interface IssuerFields {
  /** The DER-encoded subject name. */
  name: Buffer;
  /** The subject key identifier; null if the certificate has none. */
  keyId: Buffer | null;
}

interface Element {
  tag: number;
  /** The whole element, including its tag and length. */
  encoded: Buffer;
  content: Buffer;
}

const extensionsTag = 0xa3;
const subjectKeyIdentifier = '551d0e';

/** Returns the subject name and key identifier of a version 3 certificate (RFC 5280, section 4.1). */
export function readIssuerFields({ raw }: X509Certificate): IssuerFields {
  const [certificate] = parseElements(raw);
  const [signed] = childrenOf(certificate);
  const [_version, _serial, _algorithm, _issuer, _validity, subject, ...rest] = childrenOf(signed);
  if (subject === undefined) throw new Error('the CA certificate has no subject');
  const [extensions] = childrenOf(rest.find(({ tag }) => tag === extensionsTag));
  const extension = childrenOf(extensions)
    .map(childrenOf)
    .find(([id]) => id?.content.toString('hex') === subjectKeyIdentifier);
  const [keyId] = childrenOf(extension?.at(-1));
  return { name: subject.encoded, keyId: keyId?.content ?? null };
}

function childrenOf(element: Element | undefined): Element[] {
  return element === undefined ? [] : parseElements(element.content);
}

/** Splits consecutive DER elements. The input must be well-formed. */
function parseElements(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (let start = 0; start < bytes.length;) {
    const first = bytes.readUInt8(start + 1);
    const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
    const contentStart = start + 2 + lengthBytes;
    const end = contentStart + (lengthBytes === 0 ? first : bytes.readUIntBE(start + 2, lengthBytes));
    const [encoded, content] = [bytes.subarray(start, end), bytes.subarray(contentStart, end)];
    elements.push({ tag: bytes.readUInt8(start), encoded, content });
    start = end;
  }
  return elements;
}
