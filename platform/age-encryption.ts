/**
 * File encryption with age (age-encryption.org). A file is encrypted to one or more public keys, and any of
 * the matching private keys can decrypt it. Keys use the text format of `age-keygen`.
 */
import { Decrypter, Encrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';

/** A key is invalid, or a file cannot be decrypted. */
export class AgeError extends Error {
  override readonly name = 'AgeError';

  /**
   * Creates an age encryption error.
   *
   * @param kind - `locked` if none of the given private keys can decrypt the file; `invalid` if a key or the
   *   file is malformed.
   */
  constructor(
    readonly kind: 'invalid' | 'locked',
    message: string,
    options: ErrorOptions = {},
  ) {
    super(message, options);
  }
}

export interface AgeKeyPair {
  /** The public key. */
  recipient: string;
  /** The private key. */
  identity: string;
}

/** Generates an X25519 key pair. */
export async function generateAgeKeyPair(): Promise<AgeKeyPair> {
  const identity = await generateX25519Identity();
  return { recipient: await identityToRecipient(identity), identity };
}

/** Whether `text` is a valid age public key. */
export function isAgePublicKey(text: string): boolean {
  try {
    new Encrypter().addRecipient(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Parses the private keys in a file written by `age-keygen`.
 *
 * @throws AgeError if there is no key or a line is invalid.
 */
export function parseAgeIdentities(text: string): string[] {
  const lines = text.split(/\r?\n/).map((line) => line.trim());
  const keys = lines.filter((line) => line !== '' && !line.startsWith('#'));
  if (keys.length === 0) throw new AgeError('invalid', 'no private key found');
  for (const key of keys) {
    try {
      new Decrypter().addIdentity(key);
    } catch {
      // The line may be a secret, so the error includes neither its content nor the parser's message.
      throw new AgeError('invalid', 'a line is not a valid private key (expected AGE-SECRET-KEY-1…)');
    }
  }
  return keys;
}

/** Encrypts `content` to the public keys in `recipients`. */
export async function ageEncrypt(recipients: readonly string[], content: Uint8Array): Promise<Uint8Array> {
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  return encrypter.encrypt(content);
}

/**
 * Decrypts a stream with the private keys in `identities`. Only authenticated plaintext is yielded. An error
 * from `file` is rethrown unchanged.
 *
 * @throws AgeError if no key matches or the file is corrupt.
 */
export async function* decryptStream(
  identities: readonly string[],
  file: AsyncIterable<Uint8Array>,
): AsyncGenerator<Buffer> {
  const source: { error?: unknown } = {};
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  try {
    const plaintext = await decrypter.decrypt(ReadableStream.from(captureError(source, file)));
    for await (const chunk of plaintext as unknown as AsyncIterable<Uint8Array>)
      yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  } catch (error) {
    if ('error' in source) throw source.error;
    const { message } = error as Error;
    const kind = message.includes('no identity matched') ? 'locked' : 'invalid';
    throw new AgeError(kind, message, { cause: error });
  }
}

async function* captureError(
  source: { error?: unknown },
  file: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    yield* file;
  } catch (error) {
    source.error = error;
    throw error;
  }
}
