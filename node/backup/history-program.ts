/**
 * Reads the versions of a key from the log archive, for `kvorum history` and `kvorum undo`. It is a separate
 * program because it loads the storage code.
 *
 *   node history-program.js --from=TARGET --key=KEY [--version=VERSION] [--store=ID] [--default-store=ID]
 *
 * Prints one line of JSON per version, newest first. With `--version`, it prints only that version, with its
 * value. Exits with 3 if the archive is ambiguous, corrupt or unreachable.
 */
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { parseTarget } from '../../core/backup/target-spec.js';
import { privateFolder } from '../../platform/private-folder.js';
import { archivedVersions } from './archived-history.js';
import { BackupCatalog } from './backup-catalog.js';
import { openTarget } from './open-target.js';

const unknownExitCode = 3;

try {
  await run();
} catch (error) {
  process.stderr.write(`kvorum: ${(error as Error).message}\n`);
  process.exitCode = unknownExitCode;
}

async function run(): Promise<void> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    options: { from: text, key: text, version: text, store: text, 'default-store': text },
  });
  const { from = '', key = '', version: wanted, store = '', 'default-store': defaultStore = '' } = values;
  const spec = parseTarget(from);
  if (spec === null)
    throw new Error(`'${from}' is neither a directory nor an address such as s3://BUCKET/PREFIX`);
  const catalog = await BackupCatalog.open(await openTarget(spec));
  const workFolder = privateFolder(tmpdir(), 'kvorum-history-');
  for await (const found of archivedVersions(
    catalog,
    { store, defaultStore },
    Buffer.from(key),
    workFolder,
  )) {
    const version = `${found.epoch}-${found.seq}`;
    if (wanted !== undefined && version !== wanted) continue;
    const { isDelete: deleted, contentType: type, value, logTimeMs } = found;
    const about = { version, deleted, type, bytes: value.length, time: new Date(logTimeMs).toISOString() };
    const content =
      wanted === undefined
        ? {}
        : { valueBase64: Buffer.from(value).toString('base64'), expiring: found.isExpiring };
    process.stdout.write(`${JSON.stringify({ ...about, ...content })}\n`);
    if (wanted !== undefined) return;
  }
}
