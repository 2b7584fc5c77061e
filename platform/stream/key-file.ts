/** A cluster key that is kept in a file, which is read again and again: changing it restarts nothing. */
import { readFileSync } from 'node:fs';
import type { Logger } from '../logger.js';
import { ClusterKeyError, ClusterKeys } from './cluster-keys.js';

const rereadMs = 10_000;

export class KeyFile extends ClusterKeys {
  /** @throws ClusterKeyError */
  constructor(private readonly file: string) {
    super();
    this.read();
  }

  /** Takes over what is changed in the file; what cannot be used is told, and the keys stay as they are. */
  follow(changed: (identities: string[]) => void, refused: (reason: string) => void): void {
    let told = '';
    setInterval(() => {
      try {
        if (this.read()) changed(this.all.map(({ identity }) => identity));
        told = '';
      } catch (error) {
        if (!(error instanceof ClusterKeyError)) throw error;
        if (error.message !== told) refused(error.message);
        told = error.message;
      }
    }, rereadMs).unref();
  }

  private read(): boolean {
    return this.replace(this.contents(), this.file);
  }

  private contents(): string {
    try {
      return readFileSync(this.file, 'utf8');
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new ClusterKeyError(`the cluster key cannot be read: ${reason}`, { cause: error });
    }
  }
}

/**
 * Reads the cluster key from `file` and reloads it every 10 seconds.
 *
 * @throws {@link ClusterKeyError} if the file is unreadable or malformed at startup.
 */
export function watchKeyFile(file: string, logger: Logger): ClusterKeys {
  const keys = new KeyFile(file);
  keys.follow(
    (identities) => logger.info('cluster key changed', { keys: identities.join() }),
    (reason) => logger.warn('cluster key not changed', { reason }),
  );
  return keys;
}
