/** Formats the result of a key restore as human-readable messages. */

/** The number of keys with each outcome. */
export interface RestoredKeyCounts {
  created: number;
  replaced: number;
  equal: number;
  /** Keys that were skipped because they exist with a different value. */
  kept: number;
  /** Keys that were skipped because they have expired. */
  ended: number;
  /** Keys that were skipped because their owner key does not exist. */
  ownerless: number;
}

/** Sample key names to include in the messages. */
export interface RestoreSampleKeys {
  /** Keys that were created or overwritten. */
  changed: readonly string[];
  kept: readonly string[];
}

const maxSamples = 3;

/** Returns one message per outcome with a non-zero count. A dry run describes what would happen. */
export function formatRestoreSummary(
  keys: RestoredKeyCounts,
  samples: RestoreSampleKeys,
  isDryRun: boolean,
): string[] {
  const { created, replaced, equal, kept, ended, ownerless } = keys;
  const changed = formatSamples(samples.changed);
  const would = isDryRun ? 'would be ' : '';
  const texts: [count: number, text: string][] = [
    [created, `${would}restored${changed}`],
    [replaced, `${would}overwritten${created === 0 ? changed : ''}`],
    [equal, 'unchanged'],
    [kept, `${would}skipped (the current value differs)${formatSamples(samples.kept)}`],
    [ended, `${would}skipped (expired)`],
    [ownerless, `${would}skipped (the owner key does not exist)`],
  ];
  return texts.flatMap(([count, text]) =>
    count === 0 ? [] : `${count} ${count === 1 ? 'key' : 'keys'} ${text}`,
  );
}

function formatSamples(names: readonly string[]): string {
  const quoted = names.slice(0, maxSamples).map((name) => JSON.stringify(name));
  return quoted.length === 0 ? '' : `, such as ${quoted.join(', ')}`;
}
