/**
 * Lets a client prove that it has write access to the local directory into which it requests a backup. The
 * client creates an empty file with a random name in the directory and sends the name with its request. The
 * server checks that the file exists. An unauthenticated client therefore cannot make the server write to a
 * directory that the client cannot write to itself.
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

/**
 * Creates an empty, randomly named file in `directory`, with which the caller can prove to the server that it
 * has write access there. If the directory is missing, it is created with mode 0700.
 */
export async function createWriteAccessProof(directory: string): Promise<WriteAccessProof> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const text = randomId();
  const file = path.join(directory, prefix + text);
  await writeFile(file, '', { flag: 'wx' });
  return { text, remove: () => rm(file, { force: true }) };
}

/**
 * Returns whether a client has proved that it can write to `directory`. The client must have created a file
 * there with `createWriteAccessProof`, and `text` must be the random ID in that file's name.
 */
export function verifyWriteAccessProof(directory: string, text: unknown): boolean {
  return (
    typeof text === 'string' && proofPattern.test(text) && existsSync(path.join(directory, prefix + text))
  );
}
