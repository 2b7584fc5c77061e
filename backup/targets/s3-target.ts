/**
 * Backup target in an S3 bucket. It uses only operations that every S3-compatible server supports: put, get,
 * list and single-object delete. Credentials come from the AWS SDK's default provider chain.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  type S3ClientConfig,
} from '@aws-sdk/client-s3';
import { describeTarget, type S3Location } from '../../core/backup/target-spec.js';
import { backupCredentialsVariable } from '../../platform/configuration/backup-decryption-key-setting.js';
import { sharedLookup } from '../../platform/dns-lookup.js';
import { TargetError, type TargetErrorKind, type StoredFile, type BackupTarget } from './target.js';

const connectTimeoutMs = 5_000;
/** Socket idle timeout. */
const idleTimeoutMs = 30_000;
const maxAttempts = 5;
const defaultRegion = 'us-east-1';

/** S3 error codes that a retry cannot fix. */
const permanentErrorCodes = new Set([
  ...['AccessDenied', 'InvalidAccessKeyId', 'SignatureDoesNotMatch', 'NoSuchBucket', 'InvalidBucketName'],
  ...['CredentialsProviderError', 'RequestTimeTooSkewed', 'AccountProblem', 'PermanentRedirect'],
  ...['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'],
]);

export class S3Target implements BackupTarget {
  readonly description: string;
  private client: S3Client;
  /** The prefix of all object names, which is empty or ends with a slash. */
  private readonly root: string;

  constructor(private readonly location: S3Location) {
    // Some servers reject redundant slashes and dots. Others normalize object names, but not listing prefixes.
    this.root = path.posix.normalize(`/${location.prefix}/`).slice(1);
    this.description = describeTarget({ s3: location });
    // The SDK ignores the agent options for uploads of 2 MiB or more. Given `Agent` instances, it would not wait for
    // `100 Continue`, and a rejection of expired credentials would appear as a connection reset.
    this.client = this.createClient({
      connectionTimeout: connectTimeoutMs,
      socketTimeout: idleTimeoutMs,
      httpAgent: { lookup: sharedLookup },
      httpsAgent: { lookup: sharedLookup },
    });
  }

  private createClient(requestHandler: S3ClientConfig['requestHandler']): S3Client {
    const { region, endpoint } = this.location;
    loadCredentials();
    return new S3Client({
      region: region === '' ? (process.env.AWS_REGION ?? defaultRegion) : region,
      // Servers other than AWS rarely support virtual-hosted-style addressing.
      ...(endpoint === '' ? {} : { endpoint, forcePathStyle: true }),
      maxAttempts,
      requestHandler,
      // The client passes this option to the provider chain, which otherwise reads ~/.aws only once per process.
      ...{ ignoreCache: true },
      // Some servers reject the SDK's default checksum headers. Uploads are verified by reading them back.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    });
  }

  private object(name: string) {
    return { Bucket: this.location.bucket, Key: this.root + name };
  }

  async put(name: string, content: Uint8Array): Promise<void> {
    const input = { ...this.object(name), Body: content, ContentLength: content.length };
    const command = new PutObjectCommand(input);
    await this.request(`cannot write ${name}`, (s3) => s3.send(command));
  }

  async get(name: string): Promise<Readable> {
    const command = new GetObjectCommand(this.object(name));
    const { Body: body } = await this.request(`cannot read ${name}`, (s3) => s3.send(command));
    if (body === undefined)
      throw new TargetError('unreachable', `${this.description}: S3 returned no body for ${name}`);
    const chunks = readBody(body as Readable, `${this.description}: cannot read ${name}`);
    return Readable.from(chunks, { objectMode: false });
  }

  async *list(prefix: string): AsyncIterable<StoredFile> {
    const { root } = this;
    let next: string | undefined;
    do {
      const input = { Bucket: this.location.bucket, Prefix: root + prefix, ContinuationToken: next };
      const command = new ListObjectsV2Command(input);
      const page = await this.request(`cannot list ${prefix}`, (s3) => s3.send(command));
      for (const { Key: key = '', Size: bytes = 0, LastModified: changedAt } of page.Contents ?? [])
        yield { name: key.slice(root.length), bytes, changedAtMs: changedAt?.getTime() ?? 0 };
      next = page.IsTruncated === true ? page.NextContinuationToken : undefined;
    } while (next !== undefined);
  }

  async delete(name: string): Promise<void> {
    const command = new DeleteObjectCommand(this.object(name));
    await this.request(`cannot delete ${name}`, (s3) => s3.send(command));
  }

  /**
   * Sends a request. If the server rejects it, reloads the credentials and sends it once more, because they may
   * have been rotated during a backup or while the log archiver runs for months.
   */
  private async request<T>(action: string, send: (client: S3Client) => Promise<T>): Promise<T> {
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await send(this.client);
      } catch (error) {
        const failure = toTargetError(error, `${this.description}: ${action}`);
        if (failure.kind !== 'refused' || isRetry) throw failure;
        // Reuse the request handler, so that in-flight and later requests keep its connections.
        this.client = this.createClient(this.client.config.requestHandler);
      }
    }
  }
}

/** Yields the response body, and converts an interrupted read into a `TargetError`. */
async function* readBody(body: Readable, action: string): AsyncIterable<Buffer> {
  try {
    for await (const chunk of body) yield chunk as Buffer;
  } catch (error) {
    throw toTargetError(error, action);
  }
}

function httpStatusOf(error: unknown): number {
  return (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode ?? 0;
}

function toTargetError(error: unknown, action: string): TargetError {
  const { name, message } = error as Error;
  const status = httpStatusOf(error);
  const isMissing = name === 'NoSuchKey' || (status === 404 && name !== 'NoSuchBucket');
  const isPermanent = permanentErrorCodes.has(name) || status === 401 || status === 403;
  const kind: TargetErrorKind = isMissing ? 'missing' : isPermanent ? 'refused' : 'unreachable';
  return new TargetError(kind, `${action}: ${message === '' ? name : message}`, { cause: error });
}

/** The environment variables that {@link loadCredentials} has set. */
let loadedVariables: string[] = [];

/**
 * Loads S3 credentials from a directory, such as a mounted Secret. Each file named `AWS_*` sets the
 * environment variable of the same name. If a file has been removed, its variable is unset.
 *
 * The files are read whenever a process opens the backup target, so credentials can be rotated without
 * restarting workers.
 */
function loadCredentials(): void {
  const directory = process.env[backupCredentialsVariable] ?? '';
  if (directory === '' || !existsSync(directory)) return;
  for (const name of loadedVariables) Reflect.deleteProperty(process.env, name);
  loadedVariables = readdirSync(directory).filter((name) => /^AWS_[A-Z_]+$/.test(name));
  for (const name of loadedVariables)
    process.env[name] = readFileSync(path.join(directory, name), 'utf8').trim();
}
