/** The `history` and `undo` commands. */
import type { Command } from 'commander';
import {
  history as listVersions,
  KvorumError,
  undo as undoChange,
  type HistoryEntry,
  type UndoResult,
} from '../../client/src/index.js';
import { isNewerVersion } from '../../client/src/transport/session-versions.js';
import {
  listArchivedVersions,
  restoreArchivedVersion,
  type ArchiveLookupOptions,
} from '../archived-versions.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { runInterruptibleWrite } from './keys.js';
import { printNotice, writeData, writeJson } from '../output.js';
import { createClient } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import {
  parseDuration,
  sharedHelpTexts,
  toSeconds,
  type CommandActionFactory,
} from './command-definition.js';

interface HistoryCommandOptions extends ArchiveLookupOptions {
  /** Backup target whose log archive supplies versions that the cluster has compacted. */
  archive?: string;
}

interface UndoCommandOptions extends HistoryCommandOptions {
  to?: string;
  /** TTL of the restored value, in milliseconds. */
  ttl?: number;
}

/** Prints a key's versions as they arrive, because the history can be long. */
async function history(key: string, options: HistoryCommandOptions): Promise<CommandOutcome> {
  const validKey = validateArgumentText(key);
  let found = 0;
  let oldest = '';
  const print = (row: Pick<HistoryEntry, 'version' | 'deleted' | 'bytes'>, time = '') => {
    found += 1;
    if (options.output === 'json') return writeJson(row);
    const summary = row.deleted ? 'deleted' : `${row.bytes} bytes`;
    return writeData(`${`${row.version.padEnd(20)}  ${summary.padEnd(16)}  ${time}`.trimEnd()}\n`);
  };
  for await (const row of listVersions(createClient(options), validKey)) {
    oldest = row.version;
    await print(row);
  }
  const archived =
    options.archive === undefined ? [] : listArchivedVersions(options.archive, validKey, options);
  for await (const { value: _value, isExpiring: _isExpiring, ...row } of archived)
    if (oldest === '' || isNewerVersion(oldest, row.version)) await print(row, row.time);
  if (found > 0) return 'done';
  printNotice(`no history is retained for key ${JSON.stringify(key)}`);
  return 'no';
}

async function undo(key: string, options: UndoCommandOptions): Promise<CommandOutcome> {
  const validKey = validateArgumentText(key);
  const result = await runInterruptibleWrite(() => undoWithArchive(validKey, options));
  if (options.output === 'json') await writeJson(result);
  else if (result.restored !== undefined) printNotice(`restored version ${result.restored}`);
  else printNotice('deleted the key, which did not exist in the earlier version');
  return 'done';
}

async function undoWithArchive(key: string, options: UndoCommandOptions): Promise<UndoResult> {
  const { to, archive } = options;
  const expiry = { ttl: toSeconds(options.ttl) };
  try {
    return await undoChange(createClient(options), key, { to, ...expiry });
  } catch (error) {
    const isCompacted = error instanceof KvorumError && error.code === 'history-compacted';
    if (!isCompacted || archive === undefined) throw error;
    if (to === undefined)
      throw new UsageError(
        'the previous version has been compacted; use --to with one of the versions that ' +
          '`kvorum history` lists with the same --archive',
      );
    let wanted;
    for await (wanted of listArchivedVersions(archive, key, options)) if (wanted.version === to) break;
    // The write starts after the archive reader has closed, so that a cleanup error cannot hide its outcome.
    if (wanted?.version !== to) throw error;
    return restoreArchivedVersion(createClient(options, wanted.type), key, wanted, expiry);
  }
}

/** Registers `history` and `undo`. */
export function addHistoryCommands(program: Command, action: CommandActionFactory): void {
  const archiveHelp = 'backup target from whose log archive compacted versions are read';
  const ttlHelp = 'time to live of the restored value (default: keep the current one)';
  program
    .command('history')
    .description('list the versions of a key, latest first')
    .argument('<KEY>', sharedHelpTexts.key)
    .option('--archive <TARGET>', archiveHelp)
    .option('--source-cluster <ID>', sharedHelpTexts.sourceCluster)
    .action(action('read', history));
  program
    .command('undo')
    .description('revert the latest write or deletion of a key')
    .argument('<KEY>', sharedHelpTexts.key)
    .option('--to <VERSION>', 'version to restore, as listed by `history` (default: the previous one)')
    .option('--ttl <TIME>', ttlHelp, parseDuration)
    .option('--archive <TARGET>', archiveHelp)
    .option('--source-cluster <ID>', sharedHelpTexts.sourceCluster)
    .action(action('write', undo));
}
