/** The commands `export`, `import` and `verify`. The client library implements the file format. */
import { Option, type Command } from 'commander';
import {
  exportKeys,
  importKeys,
  InvalidRequestError,
  verifyExport,
  type Difference,
  type ImportResult,
} from '../../client/src/index.js';
import { defaultLimits, valueBytesUpperBound } from '../../core/limits.js';
import {
  convertDump,
  dumpFormats,
  InvalidDumpError,
  rejectDumps,
  type DumpOptions,
  type DumpReporter,
} from '../dump-formats.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { readInput, InputTempFile } from '../input-file.js';
import { formatCount, printNotice, writeData, writeJson } from '../output.js';
import {
  bulkRequestTimeoutMs,
  createClient,
  type ConnectionOptions,
} from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import { isBackupTarget, verifyBackups, type VerifyBackupOptions } from './backup.js';
import {
  createIntegerParser,
  parseTimestamp,
  sharedHelpTexts,
  type CommandActionFactory,
} from './command-definition.js';

interface ExportCommandOptions extends ConnectionOptions {
  omitExpiring?: true;
}

interface ImportCommandOptions extends ConnectionOptions, Omit<DumpOptions, 'format'> {
  format?: DumpOptions['format'];
  partial?: true;
  dryRun?: true;
  skipInvalid?: true;
}

interface VerifyCommandOptions extends ConnectionOptions, VerifyBackupOptions {
  partial?: true;
  live?: true;
}

const plainFileHint = 'if the file is plain NDJSON that `kvorum export` did not write, add --partial';

/** Writes an export to stdout. */
async function runExport(prefix: string, options: ExportCommandOptions): Promise<CommandOutcome> {
  const selection = { prefix: validateArgumentText(prefix), omitExpiring: options.omitExpiring };
  const timeoutMs = await bulkRequestTimeoutMs(options);
  for await (const text of exportKeys(createClient(options), { ...selection, timeoutMs }))
    await writeData(text);
  return 'done';
}

/**
 * Runs the `import` command. It first validates the whole input while saving it to a temporary file, and then
 * imports that file. If the input is invalid, no keys are stored.
 */
async function runImport(name: string, options: ImportCommandOptions): Promise<CommandOutcome> {
  const { format, dryRun } = options;
  if (format === undefined && (options.skipInvalid ?? options.skipLeased))
    throw new UsageError('--skip-invalid and --skip-leased require --format');
  // The conversion of a dump detects truncation itself.
  const partial = format !== undefined || options.partial;
  const counts = { leased: 0, flagged: 0, invalid: 0 };
  const report: DumpReporter = (kind, message) => {
    if (kind !== 'warning') counts[kind] += 1;
    printNotice(message);
  };
  const input = readInput(name);
  const rows = format === undefined ? rejectDumps(input) : convertDump(input, { ...options, format }, report);
  const spool = await InputTempFile.create();
  try {
    await verifyExport(spool.record(rows), { partial });
    if (counts.invalid > 0 && !options.skipInvalid)
      throw new InvalidDumpError(
        `${formatCount(counts.invalid, 'key')} cannot be imported; add --skip-invalid to omit them.`,
      );
    const timeoutMs = await bulkRequestTimeoutMs(options);
    const preview = dryRun && ({ dryRun, onConflict: 'overwrite' } as const);
    const result = await importKeys(createClient(options), spool.replay(), {
      partial,
      timeoutMs,
      ...preview,
    });
    await reportImport(result, format && counts, options);
    return 'done';
  } catch (error) {
    if (!isInvalidExport(error) && !(error instanceof InvalidDumpError)) throw error;
    printNotice(`${name}: ${error.message} Nothing was stored.`);
    if (error.message.includes('without a trailer')) printNotice(plainFileHint);
    return 'no';
  } finally {
    await spool.close();
  }
}

/** Prints the result of an import. `dump` has the numbers of keys that the conversion of a dump reported. */
async function reportImport(
  result: ImportResult,
  dump: Record<'leased' | 'flagged' | 'invalid', number> | undefined,
  options: ImportCommandOptions,
): Promise<void> {
  const { rows, expired, conflicts, created, replaced, unchanged } = result;
  const stored = options.dryRun ? { created, replaced, unchanged } : { rows };
  if (options.output === 'json') return writeJson({ ...stored, expired, conflicts, ...dump });
  const preview = `dry run: would create ${formatCount(created, 'key')}, replace ${replaced} and leave ${unchanged} unchanged`;
  printNotice(options.dryRun ? preview : `imported ${formatCount(rows, 'row')}`);
  const { leased = 0, flagged = 0, invalid = 0 } = dump ?? {};
  const leaseEffect = options.skipLeased ? 'skipped' : 'no TTL is set; add --skip-leased to omit such keys';
  if (leased > 0) printNotice(`${formatCount(leased, 'key')} with a lease: ${leaseEffect}`);
  if (flagged > 0) printNotice(`the flags of ${formatCount(flagged, 'key')} are not stored`);
  if (invalid > 0) printNotice(`skipped ${formatCount(invalid, 'key')} that cannot be imported`);
  if (expired > 0) printNotice(`skipped ${formatCount(expired, 'expired row')}`);
  if (conflicts > 0) printNotice(`skipped ${formatCount(conflicts, 'row')} whose condition did not hold`);
}

const differenceTexts: Record<Difference, string> = {
  absent: 'is missing from the cluster',
  different: 'has a different value in the cluster',
  permanent: 'has no TTL in the cluster',
};

function verify(source: string, options: VerifyCommandOptions): Promise<CommandOutcome | number> {
  return isBackupTarget(source) ? verifyBackups(source, options) : verifyFile(source, options);
}

/** Validates an export file. With `--live`, also compares it with the cluster. */
async function verifyFile(name: string, options: VerifyCommandOptions): Promise<CommandOutcome> {
  const live = options.live && {
    against: createClient(options),
    timeoutMs: await bulkRequestTimeoutMs(options),
  };
  try {
    const result = await verifyExport(readInput(name), {
      ...live,
      partial: options.partial,
      onDifference: (key, difference) => printNotice(`${JSON.stringify(key)} ${differenceTexts[difference]}`),
    });
    const { rows, expired, different } = result;
    const counts = [`${rows} rows`];
    if (expired > 0) counts.push(`${expired} expired`);
    if (live !== undefined) counts.push(`${different} differ from the cluster`);
    if (options.output === 'json') await writeJson(result);
    else printNotice(`${name} is valid: ${counts.join(', ')}`);
    return different > 0 ? 'no' : 'done';
  } catch (error) {
    if (!isInvalidExport(error)) throw error;
    printNotice(`${name}: ${error.message}`);
    return 'no';
  }
}

function isInvalidExport(error: unknown): error is InvalidRequestError {
  return error instanceof InvalidRequestError && error.code === 'invalid-export';
}

/** Registers `export`, `import` and `verify`. */
export function addImportExportCommands(program: Command, action: CommandActionFactory): void {
  const partialHelp =
    'accept plain NDJSON without the final line of an export; truncation is then not detected';
  program
    .command('export')
    .description('write keys, values and expiry times to stdout, one key per line')
    .argument('[PREFIX]', sharedHelpTexts.prefix, '')
    .option('--omit-expiring', 'omit keys with a TTL')
    .action(action('read', runExport));
  program
    .command('import')
    .description(
      'import keys from an export file or from a dump of etcd or Consul; an invalid or truncated file is rejected',
    )
    .argument('<FILE>', 'export file or dump, or - for stdin')
    .option('--partial', partialHelp)
    .option('--dry-run', 'validate the file and compare it with the cluster, without writing')
    .optionsGroup('Options for dumps:')
    .addOption(
      new Option('--format <FORMAT>', 'read the output of `etcdctl get -w json` or `consul kv export`')
        .choices(dumpFormats)
        .conflicts('partial'),
    )
    .option('--skip-invalid', 'omit keys that cannot be stored, instead of rejecting the dump')
    .option('--skip-leased', 'omit keys with an etcd lease, instead of storing them without a TTL')
    .option(
      '--max-value-bytes <N>',
      'value size limit of the cluster',
      createIntegerParser(valueBytesUpperBound),
      defaultLimits.maxValueBytes,
    )
    .action(action('write', runImport));
  program
    .command('verify')
    .description('check that an export is complete, or that a restore from a backup target would succeed')
    .argument('<SOURCE>', 'export file, - for stdin, or backup target (a directory or s3://BUCKET/PREFIX)')
    .optionsGroup('Options for export files:')
    .option('--live', 'also check that the cluster contains every key and value of the file')
    .option('--partial', partialHelp)
    .optionsGroup('Options for backup targets:')
    .option('--all', 'check every backup and the entire log archive')
    .option('--source-cluster <ID>', sharedHelpTexts.sourceCluster)
    .option('--backup <NAME>', 'check this backup, such as 2026-12-18T03-17-02Z')
    .option('--at <TIMESTAMP>', 'check the recovery point of this time (default: the latest)', parseTimestamp)
    .option('--restore', 'also run a test restore into a temporary cluster')
    .option('--backup-identity <FILE>', sharedHelpTexts.backupIdentity)
    .action(action('read', verify));
}
