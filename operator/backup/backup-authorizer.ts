/**
 * Authorizes requests to start a backup. A backup copies every key, so the caller needs permission to read
 * all keys. The controller cannot check credentials itself, so it forwards them to a worker, which returns
 * the caller's identity and permissions.
 */
import { Permissions } from '../../core/access/permissions.js';
import { KvorumError } from '../../core/errors.js';
import { compileRule, type AccessRule } from '../../platform/access/policy-parser.js';
import { keyPatternRange } from '../../platform/access/key-pattern.js';
import { fetchInternalJson, HttpStatusError } from '../../platform/http/internal-client.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';

/**
 * Checks that a request may start a backup, and returns the caller's authenticated name.
 *
 * @param authorization - The request's `Authorization` header; null if it has none.
 * @throws KvorumError `unauthenticated`, `forbidden`, or `unavailable` if no worker responds.
 */
export type BackupAuthorizer = (authorization: string | null) => Promise<string>;

/** A worker's response to `/v1/whoami`. If access control is disabled, the rules in it allow everything. */
interface Caller {
  subject: string;
  rules: AccessRule[];
}

const timeoutMs = 2_000;
const maxBytes = 1024 * 1024;
const requirement = 'Starting a backup requires a token with read permission for all keys.';

/** Creates an authorizer that uses the first response from any of the workers at `workerUrls()`. */
export function createBackupAuthorizer(keys: ClusterKeys, workerUrls: () => string[]): BackupAuthorizer {
  /** Asks a worker to identify the caller. Resolves to null if the worker rejects the credentials. */
  const identify = async (worker: string, onBehalfOf: string | null): Promise<Caller | null> => {
    try {
      const request = { url: `${worker}/v1/whoami`, onBehalfOf, timeoutMs, maxBytes };
      return (await fetchInternalJson(keys, request)) as Caller;
    } catch (error) {
      if (error instanceof HttpStatusError && error.status === 401) return null;
      throw error;
    }
  };
  return async (authorization) => {
    const caller = await Promise.any(workerUrls().map((url) => identify(url, authorization))).catch(() => {
      throw new KvorumError('unavailable', 'No backup was started: no worker can authorize the request.');
    });
    if (caller === null) throw new KvorumError('unauthenticated', `No backup was started. ${requirement}`);
    const permissions = new Permissions(caller.rules.map(compileRule));
    if (permissions.findMissing([{ verb: 'read', keys: keyPatternRange('*') }]) === null)
      return caller.subject;
    throw new KvorumError('forbidden', `No backup was started. ${requirement} Caller: ${caller.subject}.`);
  };
}
