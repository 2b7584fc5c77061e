/**
 * Backup target that stores files on a Kubernetes persistent volume.
 *
 * One pod mounts the volume and serves it over HTTP (see `backup-file-server.ts`), and this module is the
 * client. Workers do not mount the volume, so any access mode works and they need no restart. Client and
 * server authenticate each other with the cluster's shared secret key.
 */
import { json, text } from 'node:stream/consumers';
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { isSafePath } from '../../core/backup/target-layout.js';
import { describeTarget, type PvcLocation } from '../../core/backup/target-spec.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { FileBackedClusterKeys } from '../../platform/stream/key-file.js';
import { httpStatusToErrorKind } from './backup-file-server.js';
import { TargetError, type StoredFile, type BackupTarget } from './target.js';
import { requestWithClusterKey } from '../../platform/http/internal-client.js';

/** Idle timeout of a request. */
const idleTimeoutMs = 30_000;
/**
 * Maximum number of attempts per request. Retries are needed while the volume's pod moves to another node.
 */
const maxAttempts = 6;
const initialBackoffMs = 500;

/**
 * Reads the cluster key from the file that the parent worker specifies in the environment.
 *
 * @throws {@link TargetError} if no key file is set.
 */
export function loadClusterKeysFromEnv(environment = process.env): ClusterKeys {
  const file = environment.KVORUM_CLUSTER_KEY_FILE ?? '';
  if (file !== '') return new FileBackedClusterKeys(file);
  throw new TargetError('refused', 'a backup volume requires the cluster key: set KVORUM_CLUSTER_KEY_FILE');
}

export class PvcTarget implements BackupTarget {
  readonly description: string;
  private readonly prefix: string;

  constructor(
    private readonly location: PvcLocation,
    private readonly clusterKeys: ClusterKeys,
  ) {
    this.description = describeTarget({ claim: location });
    const prefix = location.folder.replace(/^\/+|\/+$/g, '');
    this.prefix = prefix === '' ? '' : `${prefix}/`;
  }

  async put(name: string, content: Uint8Array): Promise<void> {
    await text(await this.request('PUT', this.urlPath(name), content));
  }

  async get(name: string): Promise<Readable> {
    const response = await this.request('GET', this.urlPath(name));
    return Readable.from(this.readBody(response), { objectMode: false });
  }

  async *list(prefix: string): AsyncIterable<StoredFile> {
    const response = await this.request('GET', `/?prefix=${encodeURIComponent(this.prefix + prefix)}`);
    const files = (await json(this.readBody(response))) as StoredFile[];
    for (const file of files) yield { ...file, name: file.name.slice(this.prefix.length) };
  }

  async delete(name: string): Promise<void> {
    await text(await this.request('DELETE', this.urlPath(name)));
  }

  /**
   * Returns the URL path of a file. Rejects names that need escaping or could leave the directory with `..`.
   */
  private urlPath(name: string): string {
    const fullName = this.prefix + name;
    if (!isSafePath(fullName)) throw new TargetError('refused', `'${fullName}' is not a valid file name`);
    return `/${fullName}`;
  }

  /** Yields the response body, and converts an interrupted read into a `TargetError`. */
  private async *readBody(response: IncomingMessage): AsyncGenerator<Buffer> {
    try {
      for await (const chunk of response) yield chunk as Buffer;
    } catch (error) {
      throw this.unreachable(error);
    }
  }

  private unreachable(error: unknown): TargetError {
    const reason = `${this.description} cannot be reached: ${(error as Error).message}`;
    return new TargetError('unreachable', reason, { cause: error });
  }

  private async request(method: string, path: string, body?: Uint8Array): Promise<IncomingMessage> {
    const { host, port } = this.location;
    const headers = { Host: host, 'Content-Length': body?.length ?? 0 };
    const options = { method, path, headers, body, idleTimeoutMs };
    for (let attempt = 1; ; attempt += 1) {
      try {
        const response = await requestWithClusterKey(this.clusterKeys, { host, port }, options);
        const { statusCode = 0 } = response;
        if (statusCode < 300) return response;
        const reason = await text(response);
        throw new TargetError(httpStatusToErrorKind(statusCode), `${this.description}: ${reason}`);
      } catch (error) {
        const failure = error instanceof TargetError ? error : this.unreachable(error);
        if (failure.kind !== 'unreachable' || attempt >= maxAttempts) throw failure;
        await pause(initialBackoffMs * 2 ** (attempt - 1));
      }
    }
  }
}
