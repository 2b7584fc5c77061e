/**
 * Backup target on a Kubernetes volume that a single pod serves (see `pvc-server.ts`). This works with any
 * volume access mode and needs no worker restart. Both sides authenticate with the cluster key.
 */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { isSafePath } from '../../core/backup/target-layout.js';
import { describeTarget, type PvcLocation } from '../../core/backup/target-spec.js';
import { dial } from '../../platform/stream/transport.js';
import type { ClusterKey, ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { KeyFile } from '../../platform/stream/key-file.js';
import { failureKindForStatus } from './pvc-server.js';
import { TargetError, type StoredFile, type BackupTarget } from './target.js';

/** Idle timeout of a request. */
const silenceMs = 30_000;
/** Requests are retried because the pod may be moving to another node. */
const triesMax = 6;
const firstPauseMs = 500;

/**
 * Reads the cluster key from the file that the parent worker specifies in the environment.
 *
 * @throws {@link TargetError} if no key file is set.
 */
export function inheritedClusterKeys(environment: NodeJS.ProcessEnv = process.env): ClusterKeys {
  const file = environment.KVORUM_CLUSTER_KEY_FILE ?? '';
  if (file !== '') return new KeyFile(file);
  throw new TargetError('refused', 'a backup volume requires the cluster key: set KVORUM_CLUSTER_KEY_FILE');
}

export class PvcTarget implements BackupTarget {
  readonly description: string;
  private readonly folder: string;

  constructor(
    private readonly place: PvcLocation,
    private readonly clusterKeys: ClusterKeys,
  ) {
    this.description = describeTarget({ claim: place });
    const folder = place.folder.replace(/^\/+|\/+$/g, '');
    this.folder = folder === '' ? '' : `${folder}/`;
  }

  async put(name: string, content: Uint8Array): Promise<void> {
    await readAll(await this.ask('PUT', this.pathOf(name), content));
  }

  async get(name: string): Promise<Readable> {
    const answer = await this.ask('GET', this.pathOf(name));
    return Readable.from(this.partsOf(answer), { objectMode: false });
  }

  async *list(prefix: string): AsyncIterable<StoredFile> {
    const answer = await this.ask('GET', `/?prefix=${encodeURIComponent(this.folder + prefix)}`);
    const parts: Buffer[] = [];
    for await (const part of this.partsOf(answer)) parts.push(part);
    const files = JSON.parse(Buffer.concat(parts).toString()) as StoredFile[];
    for (const file of files) yield { ...file, name: file.name.slice(this.folder.length) };
  }

  async delete(name: string): Promise<void> {
    await readAll(await this.ask('DELETE', this.pathOf(name)));
  }

  /**
   * Returns the URL path of a file. Rejects names that need escaping or could leave the directory with `..`.
   */
  private pathOf(name: string): string {
    const whole = this.folder + name;
    if (!isSafePath(whole)) throw new TargetError('refused', `'${whole}' cannot be the name of a file`);
    return `/${whole}`;
  }

  /** Yields the response body, and converts an interrupted read into a `TargetError`. */
  private async *partsOf(answer: IncomingMessage): AsyncGenerator<Buffer> {
    try {
      for await (const part of answer) yield part as Buffer;
    } catch (error) {
      throw this.unreachable(error);
    }
  }

  private unreachable(error: unknown): TargetError {
    const reason = `${this.description} cannot be reached: ${(error as Error).message}`;
    return new TargetError('unreachable', reason, { cause: error });
  }

  private async ask(method: string, pathname: string, content?: Uint8Array): Promise<IncomingMessage> {
    for (let tries = 1; ; tries += 1) {
      try {
        return await this.askOnce(method, pathname, content);
      } catch (error) {
        const failure = error instanceof TargetError ? error : this.unreachable(error);
        if (failure.kind !== 'unreachable' || tries >= triesMax) throw failure;
        await pause(firstPauseMs * 2 ** (tries - 1));
      }
    }
  }

  private async askOnce(method: string, pathname: string, content?: Uint8Array): Promise<IncomingMessage> {
    let cause: unknown;
    for (const key of this.clusterKeys.all) {
      let answer: IncomingMessage;
      try {
        answer = await this.send(key, method, pathname, content);
      } catch (error) {
        // The cluster key may be being rotated, so try the next one.
        cause = error;
        continue;
      }
      const { statusCode = 0 } = answer;
      if (statusCode < 300) return answer;
      const reason = await readAll(answer);
      throw new TargetError(failureKindForStatus(statusCode), `${this.description}: ${reason}`);
    }
    throw this.unreachable(cause);
  }

  private async send(
    key: ClusterKey,
    method: string,
    pathname: string,
    content: Uint8Array | undefined,
  ): Promise<IncomingMessage> {
    const { host, port } = this.place;
    const sent = request({
      ...{ method, path: pathname },
      headers: { Host: host, 'Content-Length': content?.length ?? 0 },
      createConnection: () => dial({ host, port }, key),
    });
    sent.setTimeout(silenceMs, () => sent.destroy(new Error('it says nothing')));
    const answered = once(sent, 'response') as Promise<[IncomingMessage]>;
    sent.end(content);
    const [answer] = await answered;
    // Later errors reach the caller through the response stream.
    sent.on('error', () => undefined);
    return answer;
  }
}

async function readAll(answer: IncomingMessage): Promise<string> {
  const parts: Buffer[] = [];
  for await (const part of answer) parts.push(part as Buffer);
  return Buffer.concat(parts).toString();
}
