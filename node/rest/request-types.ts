/**
 * The types of all API requests that require authorization. `auth/required-permissions.ts` returns the
 * permissions for each.
 */
import type { Command } from '../service/operation-registry.js';
import type { WatchCommand } from '../service/watch/watch-command.js';
import type { ImportRowRequest } from '../service/import/file-importer.js';

/**
 * A request to import a file, or to write one row of that file. The request for the file references no key,
 * so each row is authorized separately.
 */
export type ImportRequest = { type: 'import' } | ImportRowRequest;

export type StatusRequest =
  /** A request for cluster status, which involves no key. */
  | { type: 'view' }
  /**
   * A request for the list of workers that store a key. Normally the key's primary is consulted. If `isOwn`
   * is true, as in a request that another worker has forwarded, this worker responds from its own state.
   */
  | { type: 'explain'; key: Uint8Array; isOwn: boolean };

export type ApiRequest = Command | WatchCommand | ImportRequest | StatusRequest;
