/**
 * The types of all API requests that require authorization. `auth/required-permissions.ts` returns the
 * permissions for each.
 */
import type { Command } from '../service/commands.js';
import type { WatchCommand } from '../service/watch/watch-command.js';
import type { RowRequest } from '../service/import/file-importer.js';

/** An import request. It references no key itself, so each row is authorized as a separate request. */
export type ImportRequest = { type: 'import' } | RowRequest;

export type StatusRequest =
  /** A request for cluster status, which involves no key. */
  | { type: 'view' }
  /**
   * A request to explain which workers store a key. `isOwn` asks for this worker's own view, and is set when
   * another worker forwards the request.
   */
  | { type: 'explain'; key: Uint8Array; isOwn: boolean };

export type ApiRequest = Command | WatchCommand | ImportRequest | StatusRequest;
