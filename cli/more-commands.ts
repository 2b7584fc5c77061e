/**
 * Defines the arguments and help text of the listing, export, backup, history, watch, lock, counter and
 * transaction commands.
 */
import { InvalidArgumentError, Option } from 'commander';
import type { Command } from 'commander';
import { backup, isBackupPlace, verifyBackups } from './commands/backup.js';
import type { BackupCommandOptions, VerifyBackupOptions } from './commands/backup.js';
import { makeBackupKey } from './commands/backup-keygen.js';
import { runExport, runImport, runVerify } from './commands/import-export.js';
import type {
  ExportCommandOptions,
  ImportCommandOptions,
  VerifyCommandOptions,
} from './commands/import-export.js';
import { history, undo } from './commands/history.js';
import type { HistoryCommandOptions, UndoCommandOptions } from './commands/history.js';
import { lock } from './commands/lock.js';
import type { LockOptions } from './commands/lock.js';
import { incr, ls, txn } from './commands/multi-key.js';
import type { IncrOptions, LsOptions } from './commands/multi-key.js';
import type { Run } from './root-command.js';
import { restoreKeys } from './commands/restore.js';
import type { RestoreKeysOptions } from './commands/restore.js';
import type { StoreOptions } from './connection/connection-options.js';
import { watch } from './commands/watch.js';
import type { WatchCommandOptions } from './commands/watch.js';

const prefixText = 'what the keys begin with; without it all of them';
const fileText = 'a file that `export` has written, or - for stdin';
const identityText = 'with the private key, for backups that are encrypted';
const archiveText = 'where backups go: what the store has forgotten is read there';
const storeText = 'the cluster or timeline, if the backup target has several';
const partialText = 'take rows without the last line of an export';
const ttlUsualMs = 15_000;

export function addListCommands(program: Command, run: Run): void {
  program
    .command('ls')
    .alias('keys')
    .description('list keys, one level at a time')
    .argument('[PREFIX]', prefixText, '')
    .option('-r, --recursive', 'all levels')
    .option('-l, --long', 'with their versions')
    .option('--reverse', 'from the last to the first')
    .action((prefix: string, _options, command: Command) =>
      run(false, () => ls(prefix, command.optsWithGlobals<LsOptions>())),
    );
  program
    .command('export')
    .description('write keys, values and expiry times to stdout, one key per line')
    .argument('[PREFIX]', prefixText, '')
    .option('--omit-expiring', 'omit keys with a TTL and dependent keys')
    .action((prefix: string, _options, command: Command) =>
      run(false, () => runExport(prefix, command.optsWithGlobals<ExportCommandOptions>())),
    );
  program
    .command('import')
    .description('import keys from an export file; an invalid or truncated file is rejected')
    .argument('<FILE>', fileText)
    .option('--partial', partialText)
    .action((file: string, _options, command: Command) =>
      run(true, () => runImport(file, command.optsWithGlobals<ImportCommandOptions>())),
    );
  program
    .command('verify')
    .description('check that an export is complete, or that a restore from a backup target would succeed')
    .argument('<FILE>', `${fileText}; or what \`backup\` wrote into`)
    .option('--live', 'and whether the store holds all that is in the file')
    .option('--partial', partialText)
    .option('--all', 'check every backup and the entire log archive')
    .option('--store <ID>', storeText)
    .option('--backup <NAME>', 'check this backup, such as 2026-12-18T03-17-02Z')
    .option('--at <TIME>', 'check the recovery point of this time (default: the latest)', timeAt)
    .option('--restore', 'and restores it into a store for this alone, which is thrown away')
    .option('--backup-identity <FILE>', identityText)
    .action((file: string, _options, command: Command) =>
      run(false, () =>
        isBackupPlace(file)
          ? verifyBackups(file, command.optsWithGlobals<VerifyBackupOptions>())
          : runVerify(file, command.optsWithGlobals<VerifyCommandOptions>()),
      ),
    );
}

export function addBackupCommands(program: Command, run: Run): void {
  program
    .command('backup')
    .description('write the whole store, as it is at one instant, into a folder')
    .option('--to <FOLDER>', 'on the machine of the store; without it where `start --backup-to` says')
    .option('--controller <URL>', 'the controller (default: where the workers say)')
    .action((_options, command: Command) =>
      run(false, () => backup(command.optsWithGlobals<BackupCommandOptions>())),
    );
  program
    .command('restore')
    .description('bring keys back out of a backup; with --data-dir make a new store of all of it')
    .argument('[PREFIX]', "what the keys begin with; '' for all of them")
    .option(
      '--from <PLACE>',
      'where the backups are: a folder, or s3://BUCKET/PREFIX (default: where `start --backup-to` says)',
    )
    .option('--dry-run', 'only say what would come back')
    .addOption(
      new Option('--existing <WHAT>', 'what happens to keys that have another value now')
        .choices(['keep', 'replace'])
        .default('keep'),
    )
    .option(
      '--at <TIME>',
      'as they were then, such as 2026-12-18T02:45Z (default: the newest backup)',
      timeAt,
    )
    .option('--backup <NAME>', 'name of the backup, such as 2026-12-18T03-17-02Z')
    .option('--store <ID>', storeText)
    .option('--backup-identity <FILE>', identityText)
    .addHelpText('after', newStoreText)
    .action((prefix: string | undefined, _options, command: Command) =>
      run(true, () => restoreKeys(prefix, command.optsWithGlobals<RestoreKeysOptions>())),
    );
  program
    .command('backup-key')
    .description('make a pair of keys of age, for backups that only you can read')
    .action((_options, command: Command) =>
      run(false, () => makeBackupKey(command.optsWithGlobals<StoreOptions>())),
    );
}

const newStoreText = `
A new store on this machine, made of the whole backup:
  kvorum restore --from PLACE --data-dir NEW-FOLDER
    --workers <N>               number of workers
    --replication-factor <N>    replicas of each partition`;

function timeAt(text: string): number {
  const time = /T.*(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : NaN;
  if (!Number.isNaN(time)) return time;
  throw new InvalidArgumentError('It is no time with its zone.');
}

export function addHistoryCommands(program: Command, run: Run, timeOf: (text: string) => number): void {
  program
    .command('history')
    .description('list the versions that a key had, the newest first')
    .argument('<KEY>', 'the key')
    .option('--archive <TARGET>', archiveText)
    .option('--store <ID>', storeText)
    .action((key: string, _options, command: Command) =>
      run(false, () => history(key, command.optsWithGlobals<HistoryCommandOptions>())),
    );
  program
    .command('undo')
    .description('take the newest change of a key back, a deletion too')
    .argument('<KEY>', 'the key')
    .option('--to <VERSION>', 'back to this version, as `history` tells it')
    .option('--ttl <TIME>', 'time to live of the restored value (default: keep the current one)', timeOf)
    .addOption(new Option('--with <KEY>', 'owner of the restored value').conflicts('ttl'))
    .option('--archive <TARGET>', archiveText)
    .option('--store <ID>', storeText)
    .action((key: string, _options, command: Command) =>
      run(true, () => undo(key, command.optsWithGlobals<UndoCommandOptions>())),
    );
}

export function addWaitingCommands(program: Command, run: Run, timeOf: (text: string) => number): void {
  program
    .command('watch')
    .description('print changes, keep a folder equal, or run a command after each change')
    .argument('<PREFIX>', `what the keys begin with; '' for all of them`)
    .argument('[COMMAND...]', 'behind --: it finds KVORUM_CHANGE, KVORUM_KEY and KVORUM_VERSION')
    .option('--initial', 'first what is there')
    .option('--into <DIR>', 'a folder of its own that has a file for each key')
    .action((prefix: string, words: string[], _options, command: Command) =>
      run(false, () => watch(prefix, words, command.optsWithGlobals<WatchCommandOptions>())),
    );
  program
    .command('lock')
    .description('run a command while nobody else holds the lock; ends with its exit code')
    .argument('<KEY>', 'the lock; --timeout says how long to wait for it')
    .argument('<COMMAND...>', 'behind --: it finds KVORUM_LOCK_TOKEN, which grows with each holder')
    .addOption(
      new Option('--ttl <TIME>', 'when others get the lock if this machine dies')
        .argParser(timeOf)
        .default(ttlUsualMs, '15s'),
    )
    .action((key: string, words: string[], _options, command: Command) =>
      run(true, () => lock(key, words, command.optsWithGlobals<LockOptions>())),
    );
}

export function addNumberCommands(program: Command, run: Run, timeOf: (text: string) => number): void {
  program
    .command('incr')
    .description('add to a number, and write the new one to stdout')
    .argument('<KEY>', 'the key; an absent one counts as 0')
    .argument('[BY]', 'a whole number; -- comes before a negative one', wholeNumber, 1)
    .option('--min <NUMBER>', 'only if the number does not become less', wholeNumber)
    .option('--max <NUMBER>', 'only if the number does not become more', wholeNumber)
    .option('--ttl <TIME>', 'a number that this makes ends after this time, such as 60s', timeOf)
    .action((key: string, by: number, _options, command: Command) =>
      run(true, () => incr(key, by, command.optsWithGlobals<IncrOptions>())),
    );
  program
    .command('txn')
    .description('write several keys of one {tag}, or none')
    .argument('<FILE>', 'JSON with if, do and read, as for /v1/txn, or - for stdin')
    .action((file: string, _options, command: Command) =>
      run(true, () => txn(file, command.optsWithGlobals<StoreOptions>())),
    );
}

function wholeNumber(text: string): number {
  const number = /^-?\d+$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new InvalidArgumentError('It is no whole number.');
}
