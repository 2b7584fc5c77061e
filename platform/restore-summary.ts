/**
 * Formats a human-readable summary of restoring keys from a backup: how many keys were created, overwritten
 * or skipped.
 */
import type { KeyRestoreCounts } from '../core/backup/key-restore-message.js';

/** Example key names to show in the summary of a restore from a backup. */
export interface RestoreSampleKeys {
  /** Keys that were created or overwritten. */
  changed: readonly string[];
  kept: readonly string[];
}

const maxSamples = 3;

/** Returns one message per outcome with a non-zero count. A dry run describes what would happen. */
export function formatRestoreSummary(
  keys: KeyRestoreCounts,
  samples: RestoreSampleKeys,
  isDryRun: boolean,
): string[] {
  const { created, replaced, equal, kept, ended } = keys;
  const changed = formatSamples(samples.changed);
  const would = isDryRun ? 'would be ' : '';
  const texts: [count: number, text: string][] = [
    [created, `${would}restored${changed}`],
    [replaced, `${would}overwritten${created === 0 ? changed : ''}`],
    [equal, 'unchanged'],
    [kept, `${would}skipped (the current value differs)${formatSamples(samples.kept)}`],
    [ended, `${would}skipped (expired)`],
  ];
  return texts.flatMap(([count, text]) =>
    count === 0 ? [] : `${count} ${count === 1 ? 'key' : 'keys'} ${text}`,
  );
}

function formatSamples(names: readonly string[]): string {
  const quoted = names.slice(0, maxSamples).map((name) => JSON.stringify(name));
  return quoted.length === 0 ? '' : `, such as ${quoted.join(', ')}`;
}
