/**
 * The types of all API requests that require authorization. `auth/required-permissions.ts` returns the
 * permissions for each.
 */
import type { Command } from '../service/operation-registry.js';
import type { WatchCommand } from '../service/watch/watch-command.js';
import type { ImportRowRequest } from '../service/import/file-importer.js';

/**
 * An import request, as passed to the authorizer. `{ type: 'import' }` stands for the upload as a whole,
 * whose keys are not known in advance. Each row of the uploaded file is then authorized separately as an
 * `ImportRowRequest`.
 */
export type ImportRequest = { type: 'import' } | ImportRowRequest;

export type StatusRequest =
  /** A request for cluster status, which involves no key. */
  | { type: 'view' }
  /**
   * A request for the list of workers that store a key. Normally this worker asks the primary of the key's
   * partition. If `isOwn` is true, it responds from its own state instead. Workers set `isOwn` when they
   * forward the request.
   */
  | { type: 'explain'; key: Uint8Array; isOwn: boolean };

/** A request that encloses others. It requires only authentication, because each is authorized separately. */
export interface MultiplexRequest {
  type: 'multiplex';
}

export type ApiRequest = Command | WatchCommand | ImportRequest | StatusRequest | MultiplexRequest;
