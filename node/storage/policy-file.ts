/**
 * Persists the access policy in `access.json`, in the data directory. The file is replaced atomically, and a
 * corrupt one is treated as missing, so that a partial policy never grants access.
 */
import { writeFile, rename } from 'node:fs/promises';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { SerializedPolicy } from '../../core/protocol/messages/access-policy-message.js';
import { AccessDocumentError } from '../../platform/access/policy-parser.js';
import { parsePolicy } from '../../platform/access/compiled-policy.js';
import type { Logger } from '../../platform/logger.js';
import type { PolicyStore } from '../ports.js';
import { syncDirectoryAsync } from '../../platform/file-sync.js';

const fileName = 'access.json';

export class PolicyFile implements PolicyStore {
  readonly stored: SerializedPolicy | null;
  /** Number of policies rejected as invalid, including the one found on disk. */
  rejectedCount = 0;
  /** Why the most recent access policy was rejected, or '' if it was accepted. */
  problem = '';
  /** Called with each policy that takes effect. */
  adopt: (policy: SerializedPolicy) => void = () => undefined;
  private written: Promise<void> = Promise.resolve();

  constructor(
    private readonly directory: string,
    private readonly logger: Pick<Logger, 'error' | 'warn'>,
  ) {
    this.stored = this.read();
  }

  /**
   * Validates an access policy and, if it is valid, writes it to disk. Concurrent calls are written in order.
   * @param done - Receives whether the policy is valid. A failed disk write is only logged, so that a faulty
   *   disk cannot block a policy that revokes permissions.
   */
  save(policy: SerializedPolicy, done: (isValid: boolean) => void): void {
    const problem = validatePolicy(policy);
    this.problem = problem === '' ? '' : `version ${policy.version} of the access policy: ${problem}`;
    if (problem !== '') {
      this.rejectedCount += 1;
      this.logger.error('access policy rejected; keeping the current policy', {
        version: policy.version,
        reason: problem,
      });
    }
    this.written = this.written
      .then(() => (problem === '' ? this.write(policy) : undefined))
      .catch((error: unknown) => {
        const reason = error instanceof Error ? error.message : String(error);
        this.logger.warn('failed to persist access policy', { version: policy.version, reason });
      })
      // Call `done` outside the promise chain, so that its errors are not mistaken for disk errors.
      .then(() => queueMicrotask(() => done(problem === '')));
  }

  private async write({ version, hash, body }: SerializedPolicy): Promise<void> {
    const file = path.join(this.directory, fileName);
    const text = `${JSON.stringify({ version, hash, body: decodePolicyText(body) })}\n`;
    await writeFile(`${file}.new`, text, { mode: 0o600, flush: true });
    await rename(`${file}.new`, file);
    await syncDirectoryAsync(this.directory);
  }

  private read(): SerializedPolicy | null {
    const file = path.join(this.directory, fileName);
    let reason: string;
    try {
      const { version, hash, body } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>;
      const policy = { version: Number(version), hash: String(hash), body: Buffer.from(String(body)) };
      reason = Number.isSafeInteger(policy.version) ? validatePolicy(policy) : 'the version is missing';
      if (reason === '') return policy;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      reason = error instanceof Error ? error.message : String(error);
    }
    this.rejectedCount += 1;
    this.problem = `${file}: ${reason}`;
    this.logger.error(
      'stored access policy is invalid; rejecting client requests until a valid one is received',
      { file, reason },
    );
    return null;
  }
}

/** Returns why the policy is invalid, or '' if it is valid. */
function validatePolicy({ hash, body }: SerializedPolicy): string {
  if (createHash('sha256').update(body).digest('hex') !== hash) return 'the hash does not match the content';
  try {
    parsePolicy(decodePolicyText(body));
    return '';
  } catch (error) {
    if (error instanceof AccessDocumentError) return error.message;
    throw error;
  }
}

export function decodePolicyText(body: Uint8Array): string {
  return Buffer.from(body.buffer, body.byteOffset, body.length).toString('utf8');
}
