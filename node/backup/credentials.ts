/**
 * Loads backup target credentials from a directory with one file per AWS SDK environment variable, such as a
 * mounted Kubernetes Secret. Each process that needs them reads them itself, so rotating them needs no worker
 * restart.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { credentialsVariable } from '../../platform/configuration/backup-identity-setting.js';

/** Copies the `AWS_*` files of the credentials directory, if there is one, into `environment`. */
export function useCredentials(environment: NodeJS.ProcessEnv = process.env): void {
  const folder = environment[credentialsVariable] ?? '';
  if (folder === '' || !existsSync(folder)) return;
  for (const name of readdirSync(folder))
    if (/^AWS_[A-Z_]+$/.test(name)) environment[name] = readFileSync(path.join(folder, name), 'utf8').trim();
}
