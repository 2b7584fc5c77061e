/**
 * The `restore PREFIX` command: restores keys from a backup into a running cluster through the client API.
 * Keys that are already restored are skipped, so rerunning the command resumes it.
 */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { importKeys, KvorumError, UnknownOutcomeError } from '../../client/index.js';
import type { Collection, ImportResult } from '../../client/index.js';
import { identityProblem, passIdentityOn } from '../../platform/configuration/backup-identity-setting.js';
import { KeyReader, KeyReaderFailure } from '../../platform/restore/key-reader.js';
import type { KeyPart, ReturnedRow } from '../../platform/restore/key-reader.js';
import { restoredTexts } from '../../platform/restore/restored-text.js';
import { runningClusterId, usualPlace } from './backup.js';
import { findController, isLoopback } from '../connection/controller-discovery.js';
import { UsageError } from '../exit-codes.js';
import type { Ending } from '../exit-codes.js';
import { say, writeJson } from '../output.js';
import { longPatience } from '../connection/bulk-timeout.js';
import { storeOf } from '../connection/connection-options.js';
import type { StoreOptions } from '../connection/connection-options.js';
import { argumentText } from '../value-input.js';

export interface RestoreKeysOptions extends StoreOptions {
  from?: string;
  /** Recovery target time, in Unix milliseconds. */
  at?: number;
  backup?: string;
  store?: string;
  existing: 'keep' | 'replace';
  backupIdentity?: string;
  dryRun?: true;
}

type Imported = Omit<ImportResult, 'rows' | 'expired' | 'conflicts'>;

const program = path.resolve(import.meta.dirname, '../../../node/restore/key-reader.js');
const namedMax = 3;

export async function restoreKeys(prefix: string | undefined, options: RestoreKeysOptions): Promise<Ending> {
  if (prefix === undefined)
    throw new UsageError(
      `which keys? kvorum restore users/ brings back those that begin so, '' all; --data-dir makes a new store`,
    );
  // The standalone CLI package does not include the server code.
  if (!existsSync(program))
    throw new UsageError('this package reads no backups: use the image, or a clone of the repository');
  const exposed = identityProblem();
  if (exposed !== '') throw new UsageError(exposed);
  passIdentityOn(options.backupIdentity ?? '');
  const from = options.from ?? (await placeOf(options));
  const reader = new KeyReader(program);
  try {
    return await new KeyRestore(reader, options).run(argumentText(prefix), from);
  } catch (error) {
    if (!(error instanceof KeyReaderFailure)) throw error;
    say(error.message);
    return 'notApplied';
  } finally {
    reader.end();
  }
}

/**
 * Returns the controller's backup target. A directory target is usable only if the controller is on this
 * host.
 */
async function placeOf(options: RestoreKeysOptions): Promise<string> {
  const controller = await findController(options);
  const place = controller === null ? null : await usualPlace(controller).catch(() => null);
  const isHere = controller !== null && isLoopback(new URL(controller));
  if (place !== null && (isHere || place.startsWith('s3://'))) return place;
  throw new UsageError('say where the backups are: --from FOLDER, or --from s3://BUCKET/PREFIX');
}

class KeyRestore {
  private readonly total: Imported & { ended: number } = {
    ...{ created: 0, replaced: 0, unchanged: 0, skipped: 0, ownerMissing: 0, ended: 0 },
    sampleKeys: { created: [], replaced: [], skipped: [] },
  };

  private readonly into: Collection<unknown>;
  private timeoutMs = 0;

  constructor(
    private readonly reader: KeyReader,
    private readonly options: RestoreKeysOptions,
  ) {
    this.into = storeOf(options);
  }

  async run(prefix: string, target: string): Promise<Ending> {
    const { at: atMs = null, backup = '', store = '', output } = this.options;
    const wanted = { target, store, backup, atMs, prefix, from: 0, workFolder: tmpdir() };
    const defaultStore = store === '' ? await runningClusterId(this.options) : '';
    const found = await this.reader.begin({ ...wanted, defaultStore, checksFirst: true });
    const { id, clusterId, instantMs, partitions } = found;
    const instant = instantMs === null ? null : new Date(instantMs).toISOString();
    this.timeoutMs = await longPatience(this.options);
    say(
      `from the backup ${id}: ${instant === null ? 'of no one instant' : `the store at ${instant}`} (cluster ${clusterId})`,
    );
    for (let part = await this.next(); part !== null; part = await this.next()) {
      this.total.ended += part.ended;
      const begunAt = performance.now();
      if (part.rows.length > 0) this.add(await this.send(part.rows));
      showProgress(part.done, partitions);
      // Throttle to a 50% duty cycle, to leave capacity for other clients.
      await pause(performance.now() - begunAt);
    }
    if (output === 'json') await writeJson({ backup: id, instant, ...this.total });
    return this.tell(prefix);
  }

  private async next(): Promise<KeyPart | null> {
    try {
      return await this.reader.next();
    } catch (error) {
      throw error instanceof KeyReaderFailure ? this.interrupted(error, 'archive-unreadable') : error;
    }
  }

  /** Returns the error to report for a failure, which states whether keys were already written. */
  private interrupted(error: Error, code: string): Error {
    const written = this.total.created + this.total.replaced;
    if (written === 0 || this.options.dryRun === true) return error;
    const message = `${written} keys were restored; run the same command to resume after fixing this error in the next batch: ${error.message}`;
    return new UnknownOutcomeError(message, { code, applied: 'unknown', cause: error });
  }

  private async send(rows: readonly ReturnedRow[]): Promise<Imported> {
    const { existing, dryRun } = this.options;
    const lines = rows.map((row) => `${JSON.stringify(row)}\n`);
    try {
      return await importKeys(this.into, lines, {
        partial: true,
        onConflict: existing === 'keep' ? 'skip' : 'overwrite',
        dryRun,
        timeoutMs: this.timeoutMs,
      });
    } catch (error) {
      throw error instanceof KvorumError ? this.interrupted(error, error.code) : error;
    }
  }

  private add(imported: Imported): void {
    const { total } = this;
    for (const fate of ['created', 'replaced', 'unchanged', 'skipped', 'ownerMissing'] as const)
      total[fate] += imported[fate];
    for (const fate of ['created', 'replaced', 'skipped'] as const)
      total.sampleKeys[fate] = [...total.sampleKeys[fate], ...imported.sampleKeys[fate]].slice(0, namedMax);
  }

  private tell(prefix: string): Ending {
    const { sampleKeys: some, unchanged, skipped, ownerMissing, ...others } = this.total;
    const counts = { ...others, equal: unchanged, kept: skipped, ownerless: ownerMissing };
    const { dryRun = false, existing } = this.options;
    const changed = [...some.created, ...some.replaced];
    const texts = restoredTexts(counts, { changed, kept: some.skipped }, dryRun);
    for (const text of texts) say(text);
    if (counts.kept > 0 && existing === 'keep') say('--existing replace gives them the old value');
    if (texts.length > 0) return 'done';
    say(`it has no key that begins with ${JSON.stringify(prefix)}: --at TIME takes an older backup`);
    return 'no';
  }
}

function showProgress(done: number, partitions: number): void {
  if (!process.stderr.isTTY) return;
  const isOver = done === partitions;
  process.stderr.write(`\r\u001b[K${isOver ? '' : `kvorum: ${done} of ${partitions} partitions`}`);
}
