/** The commands `export`, `import` and `verify`. The client library implements the file format. */
import { exportKeys, importKeys, InvalidRequestError, verifyExport } from '../../client/index.js';
import type { Difference, ImportResult } from '../../client/index.js';
import type { Ending } from '../exit-codes.js';
import { readInput, Spool } from '../input-file.js';
import { say, writeData, writeJson } from '../output.js';
import { longPatience } from '../connection/bulk-timeout.js';
import { storeOf } from '../connection/connection-options.js';
import type { StoreOptions } from '../connection/connection-options.js';
import { argumentText } from '../value-input.js';

export interface ExportCommandOptions extends StoreOptions {
  omitExpiring?: true;
}

export interface ImportCommandOptions extends StoreOptions {
  partial?: true;
}

export interface VerifyCommandOptions extends ImportCommandOptions {
  live?: true;
}

/** Writes an export to stdout. */
export async function runExport(prefix: string, options: ExportCommandOptions): Promise<Ending> {
  const wanted = { prefix: argumentText(prefix), omitExpiring: options.omitExpiring };
  const timeoutMs = await longPatience(options);
  for await (const text of exportKeys(storeOf(options), { ...wanted, timeoutMs })) await writeData(text);
  return 'done';
}

/** Validates a file while copying it, and then imports the copy. Nothing of an invalid file is stored. */
export async function runImport(name: string, options: ImportCommandOptions): Promise<Ending> {
  const { partial } = options;
  const spool = await Spool.create();
  try {
    await verifyExport(spool.record(readInput(name)), { partial });
    const timeoutMs = await longPatience(options);
    await reportImport(await importKeys(storeOf(options), spool.replay(), { partial, timeoutMs }), options);
    return 'done';
  } catch (error) {
    if (!isInvalidExport(error)) throw error;
    say(`${name}: ${error.message} Nothing was stored.`);
    return 'no';
  } finally {
    await spool.close();
  }
}

async function reportImport(result: ImportResult, options: StoreOptions): Promise<void> {
  const { rows, expired, ownerMissing, conflicts } = result;
  if (options.output === 'json') return writeJson({ rows, expired, ownerMissing, conflicts });
  say(`${rows} rows are stored`);
  if (expired > 0) say(`${expired} rows were skipped because they have expired`);
  if (ownerMissing > 0) say(`${ownerMissing} dependent rows were skipped because their owner does not exist`);
  if (conflicts > 0) say(`${conflicts} rows were skipped because their condition did not hold`);
}

const differenceTexts: Record<Difference, string> = {
  absent: 'is absent',
  different: 'is different',
  permanent: 'has no TTL or owner in the cluster',
};

/** Validates a file. With `--live`, also compares it with the cluster. */
export async function runVerify(name: string, options: VerifyCommandOptions): Promise<Ending> {
  const live = options.live && { against: storeOf(options), timeoutMs: await longPatience(options) };
  try {
    const result = await verifyExport(readInput(name), {
      ...live,
      partial: options.partial,
      onDifference: (key, difference) => say(`${JSON.stringify(key)} ${differenceTexts[difference]}`),
    });
    const { rows, expired, different } = result;
    const counts = [`${rows} rows`];
    if (expired > 0) counts.push(`${expired} expired`);
    if (live !== undefined) counts.push(`${different} differ from the cluster`);
    if (options.output === 'json') await writeJson(result);
    else say(`${name} is valid: ${counts.join(', ')}`);
    return different > 0 ? 'no' : 'done';
  } catch (error) {
    if (!isInvalidExport(error)) throw error;
    say(`${name}: ${error.message}`);
    return 'no';
  }
}

function isInvalidExport(error: unknown): error is InvalidRequestError {
  return error instanceof InvalidRequestError && error.code === 'invalid-export';
}
