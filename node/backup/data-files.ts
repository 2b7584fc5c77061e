/**
 * Files with data of the store, as they go into a target and come out again: encrypted where the target has
 * somebody to encrypt to. What has to be read without a key, such as manifests, goes past this.
 */
import { Readable } from 'node:stream';
import { AgeError, decrypted, encryptTo } from '../../platform/age.js';
import { identityVariable } from '../../platform/configuration/backup-identity-setting.js';
import { putChecked, TargetFailure } from './target.js';
import type { Target } from './target.js';

/** A file as it lies there. */
export interface StoredData {
  name: string;
  bytes: number;
  sha256: string;
}

/** What `age` calls its files. */
const encryptedEnding = '.age';

export function isEncrypted(name: string): boolean {
  return name.endsWith(encryptedEnding);
}

/** Written, read back and compared. Its name is that of the answer. @throws TargetFailure */
export async function putData(target: Target, name: string, content: Uint8Array): Promise<StoredData> {
  const recipients = target.keys?.recipients ?? [];
  const isOpen = recipients.length === 0;
  const stored = isOpen ? content : await encryptTo(recipients, content);
  const storedName = isOpen ? name : name + encryptedEnding;
  const sha256 = await putChecked(target, storedName, stored);
  return { name: storedName, bytes: stored.length, sha256 };
}

/**
 * What was written. `passed` sees the bytes as they lie there. What was changed meanwhile breaks it with an
 * AgeError. @throws TargetFailure, where the key is missing too
 */
export async function getData(
  target: Target,
  name: string,
  passed: (part: Uint8Array) => void = () => undefined,
): Promise<Readable> {
  const identities = target.keys?.identities ?? [];
  if (isEncrypted(name) && identities.length === 0)
    throw new TargetFailure(
      'refused',
      `The backup is encrypted, and its private key is not here: --backup-identity or ${identityVariable} name ` +
        'its file, and on Kubernetes it comes from the Secret CLUSTER-backup-identity.',
    );
  const stored = seenBy(passed, await target.get(name));
  return Readable.from(isEncrypted(name) ? opened(identities, stored) : stored, { objectMode: false });
}

async function* seenBy(passed: (part: Uint8Array) => void, file: Readable): AsyncGenerator<Buffer> {
  for await (const part of file as AsyncIterable<Buffer>) {
    passed(part);
    yield part;
  }
}

async function* opened(identities: readonly string[], file: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* decrypted(identities, file);
  } catch (error) {
    if (!(error instanceof AgeError) || error.kind !== 'locked') throw error;
    const reason = 'The backup was encrypted to other keys than the one that was given';
    throw new TargetFailure('refused', `${reason} (${identityVariable}).`, { cause: error });
  }
}
