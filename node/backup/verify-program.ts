/**
 * Implements `kvorum verify` for backups. It is a separate program because it loads the storage code.
 *
 *   node verify-program.js --from=TARGET [--store=ID] [--backup=NAME] [--at=TIME] [--all] [--json]
 *
 * Exit codes: 0 if a restore with the same options would succeed, 1 if it would not, 2 for invalid arguments,
 * 3 if the target could not be read.
 */
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { rangesText } from '../../core/backup/choose-backup.js';
import { parseTarget } from '../../core/backup/target-spec.js';
import { readableJson } from '../../platform/http/readable-json.js';
import { privateFolder } from '../../platform/private-folder.js';
import { timeText } from './backup-catalog.js';
import { openTarget } from './open-target.js';
import { verifyTarget } from './verify.js';
import type { Verified } from './verify.js';

const exitCodes = { whole: 0, damaged: 1, usage: 2, unknown: 3 } as const;

try {
  process.exitCode = await run();
} catch (error) {
  say((error as Error).message);
  process.exitCode = exitCodes.unknown;
}

async function run(): Promise<number> {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const { values } = parseArgs({
    options: { from: text, store: text, backup: text, at: text, all: flag, json: flag },
  });
  const { from = '', store = '', backup = '', at, all = false, json = false } = values;
  const spec = parseTarget(from);
  if (spec === null) {
    say(`'${from}' is neither a directory nor an address such as s3://BUCKET/PREFIX`);
    return exitCodes.usage;
  }
  const { problems, warnings, ranges, unchecked } = await verifyTarget(await openTarget(spec), {
    ...{ store, backup, all, ...(at === undefined ? {} : { at: Date.parse(at) }) },
    workFolder: privateFolder(tmpdir(), 'kvorum-verify-'),
    onVerified: (verified) => process.stdout.write(json ? readableJson(verified) : `${textOf(verified)}\n`),
  });
  for (const warning of warnings) say(`warning: ${warning}`);
  for (const one of ranges)
    say(`verified recovery points of cluster ${one.store}: ${rangesText(one.ranges, timeText)}`);
  if (unchecked > 0)
    say(`other backups not checked: ${unchecked}. Use --all to verify every recovery point.`);
  for (const problem of problems) say(`verification failed: ${problem}`);
  return problems.length === 0 ? exitCodes.whole : exitCodes.damaged;
}

function textOf({ id, outcome, at, hasLog, keys, bytes, partitions, missingPartitions }: Verified): string {
  const size = `${partitions} partitions, ${(bytes / 1e6).toFixed(1)} MB`;
  const locked = '; all hashes match, but decryption was not tested because no private key was given';
  const what = keys === null ? size + locked : `${keys} keys in ${size}`;
  if (outcome === 'good')
    return `${id} is whole${hasLog ? ', and so is the log' : ''}: the store at ${at ?? ''}, ${what}`;
  const missing =
    missingPartitions.length === 0 ? '' : `; partitions missing: ${missingPartitions.join(' ')}`;
  return `${id} is partial, it shows no one instant: ${what}${missing}`;
}

function say(text: string): void {
  process.stderr.write(`kvorum: ${text}\n`);
}
