/**
 * Proof of write access to a directory. A client that requests a write into a directory first creates an
 * empty file with a random name there, and sends that name. An unauthenticated endpoint thus cannot be used
 * to write where the client could not write itself.
 */
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { randomId } from '../random.js';

const prefix = '.kvorum-asked-';
const proofPattern = /^[0-9a-f]{32}$/;

export interface WriteAccessProof {
  text: string;
  remove(): Promise<void>;
}

/** Creates a proof file. A missing directory is created with access for its owner only. */
export async function createWriteAccessProof(directory: string): Promise<WriteAccessProof> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const text = randomId();
  const file = path.join(directory, prefix + text);
  await writeFile(file, '', { flag: 'wx' });
  return { text, remove: () => rm(file, { force: true }) };
}

/** Whether the proof file that `text` identifies exists in the directory. */
export function verifyWriteAccessProof(directory: string, text: unknown): boolean {
  return (
    typeof text === 'string' && proofPattern.test(text) && existsSync(path.join(directory, prefix + text))
  );
}
