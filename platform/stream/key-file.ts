/** Loads the cluster key from a file and reloads it periodically, so that key rotation needs no restart. */
import { readFileSync } from 'node:fs';
import type { Logger } from '../logger.js';
import { ClusterKeyError, ClusterKeys } from './cluster-keys.js';

const reloadIntervalMs = 10_000;

export class FileBackedClusterKeys extends ClusterKeys {
  /** @throws ClusterKeyError if the file is unreadable or malformed. */
  constructor(private readonly file: string) {
    super();
    this.read();
  }

  /**
   * Starts polling the file. An invalid file is reported once to `onError`, and the previous keys stay in
   * use.
   */
  watch(onChange: (identities: string[]) => void, onError: (reason: string) => void): void {
    let lastError = '';
    setInterval(() => {
      try {
        if (this.read()) onChange(this.all.map(({ identity }) => identity));
        lastError = '';
      } catch (error) {
        if (!(error instanceof ClusterKeyError)) throw error;
        if (error.message !== lastError) onError(error.message);
        lastError = error.message;
      }
    }, reloadIntervalMs).unref();
  }

  private read(): boolean {
    let text: string;
    try {
      text = readFileSync(this.file, 'utf8');
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new ClusterKeyError(`the cluster key cannot be read: ${reason}`, { cause: error });
    }
    return this.replace(text, this.file);
  }
}

/**
 * Reads the cluster key from `file` and reloads it every 10 seconds.
 *
 * @throws {@link ClusterKeyError} if the file is unreadable or malformed at startup.
 */
export function watchKeyFile(file: string, logger: Logger): ClusterKeys {
  const keys = new FileBackedClusterKeys(file);
  keys.watch(
    (identities) => logger.info('cluster key changed', { keys: identities.join() }),
    (reason) => logger.warn('failed to reload cluster key; keeping the current key', { reason }),
  );
  return keys;
}
