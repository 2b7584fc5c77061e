/**
 * Loads the access policy file and reloads it when it changes.
 *
 * A mistake in one document must neither block a revocation in another nor lock out working clients:
 *
 *   valid document                      takes effect
 *   invalid document                    its last valid version stays in effect
 *   document removed                    revoked
 *   file empty or deleted               everything is revoked
 *   file unreadable or too large        nothing changes
 */
import { readFileSync, statSync } from 'node:fs';
import {
  AccessDocumentError,
  parseAccessPolicy,
  parsePolicyDocuments,
  type AccessGrant,
  type ParsedPolicyDocuments,
} from './policy-parser.js';

const pollMs = 500;

export interface PolicyFileState {
  /** The permissions currently in effect, with one entry per `KvorumAccess` document of the policy file. */
  grants: readonly AccessGrant[];
  /** Why the file, or a part of it, was rejected; '' if all of it is in effect. */
  problem: string;
}

interface Load extends PolicyFileState {
  /**
   * Whether reading the file failed for a transient reason, so that it should be read again even if it is
   * unchanged.
   */
  shouldRetry: boolean;
}

/** Returns why an access policy file is invalid, or '' if it is valid. Used before a cluster is started. */
export function validatePolicyFile(file: string): string {
  try {
    parseAccessPolicy(readFileSync(file, 'utf8'));
    return '';
  } catch (error) {
    return `${file} cannot be ${error instanceof AccessDocumentError ? 'used' : 'read'}: ${(error as Error).message}`;
  }
}

function load(file: string, previous: readonly AccessGrant[]): Load {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isMissing = code === 'ENOENT';
    const problem = `${file} cannot be read: ${message}`;
    return { grants: isMissing ? [] : previous, problem, shouldRetry: !isMissing };
  }
  const parsed = parsePolicyDocuments(text);
  const [first] = parsed.rejected;
  const problem = first === undefined ? '' : `${file}: ${first.reason}`;
  return { grants: [...parsed.grants, ...retained(previous, parsed)], problem, shouldRetry: false };
}

/**
 * Returns the previously loaded grants that stay in effect because their document in the reloaded policy file
 * is now invalid.
 *
 * Grants are matched to documents by name. If the name of an invalid document is unreadable, that document
 * could be any of them, so every previous grant without a valid replacement is kept.
 */
function retained(
  previous: readonly AccessGrant[],
  { grants, rejected }: ParsedPolicyDocuments,
): AccessGrant[] {
  const valid = new Set(grants.map(({ name }) => name));
  const invalid = new Set(rejected.map(({ name }) => name));
  return previous.filter(({ name }) => !valid.has(name) && (invalid.has(name) || invalid.has(null)));
}

/**
 * Loads the access policy file and polls it for changes. Calls `onChange` with the initial policy and after
 * every change.
 *
 * @param intervalMs - The polling interval. A changed file is loaded only after it has stayed the same for
 *   one interval, because it may still be partly written.
 * @returns A function that stops the polling.
 */
export function watchPolicyFile(
  file: string,
  onChange: (state: PolicyFileState) => void,
  intervalMs = pollMs,
): () => void {
  let current: Load = { grants: [], problem: '', shouldRetry: false };
  let loaded = '';
  let seen = '';
  const poll = () => {
    const state = fileFingerprint(file);
    // A file that is still being written can look complete.
    const isSettled = state === seen || loaded === '';
    seen = state;
    if (!isSettled || (state === loaded && !current.shouldRetry)) return;
    const next = load(file, current.grants);
    const isRepeated = state === loaded && next.problem === current.problem;
    loaded = state;
    current = next;
    if (!isRepeated) onChange(next);
  };
  poll();
  const timer = setInterval(poll, intervalMs).unref();
  return () => clearInterval(timer);
}

/** Returns a value that changes when the file is written or replaced, also through a symbolic link. */
function fileFingerprint(file: string): string {
  try {
    const { ino, size, mtimeNs, ctimeNs } = statSync(file, { bigint: true });
    return [ino, size, mtimeNs, ctimeNs].join();
  } catch {
    return 'none';
  }
}
