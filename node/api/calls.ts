/** Every request of the API that is authorized. `access/needs.ts` returns the permissions for each. */
import type { Command } from '../service/commands.js';
import type { WatchCommand } from '../service/watch/watch-command.js';
import type { RowRequest } from '../service/import/import-file.js';

/** An import itself names no key: each of its rows is a call of its own. */
export type ImportCall = { type: 'import' } | RowRequest;

export type ViewCall =
  /** Of the store, without a key. */
  | { type: 'view' }
  /** Where a key lives. `isOwn`: as another worker asks for its client. */
  | { type: 'explain'; key: Uint8Array; isOwn: boolean };

export type Call = Command | WatchCommand | ImportCall | ViewCall;
