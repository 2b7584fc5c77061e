/** Formatting helpers shared by the status page and the data browser. */

export const missingValueText = '–';

export function formatCount(value: number): string {
  return value.toLocaleString('en-US');
}

/** Formats a latency with two or three digits: `0.85 ms`, `12 ms`, `1.2 s`. Null gives a dash. */
export function formatLatency(ms: number | null): string {
  if (ms === null) return missingValueText;
  if (ms >= 1_000) return `${(ms / 1_000).toFixed(ms < 10_000 ? 1 : 0)} s`;
  return `${ms < 10 ? ms.toFixed(ms < 1 ? 2 : 1) : Math.round(ms)} ms`;
}

/** Formats a duration: `0.4 s`, `12 s`, `3 min`, `2 h`. */
export function formatDuration(ms: number): string {
  const seconds = ms / 1_000;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`;
  if (seconds < 129_600) return `${Math.round(seconds / 3_600)} h`;
  return `${Math.round(seconds / 86_400)} d`;
}

const halfDayMs = 12 * 3_600_000;

/** Formats a timestamp in the browser's time zone: `14:03:07`, or `Dec 17 14:03:07` if over 12 hours old. */
export function formatTime(atMs: number, nowMs: number): string {
  const date = new Date(atMs);
  const time = date.toLocaleTimeString('en-US', { hourCycle: 'h23' });
  const day = date.toLocaleDateString('en-US', { month: 'short', day: 'numeric' });
  return nowMs - atMs < halfDayMs ? time : `${day} ${time}`;
}

const byteUnits = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'] as const;

/** Formats a size in decimal (SI) units: `734 MB`, `1.2 TB`. */
export function formatBytes(value: number): string {
  let scaled = value;
  let unit = 0;
  while (scaled >= 999.5 && unit < byteUnits.length - 1) {
    scaled /= 1_000;
    unit += 1;
  }
  const digits = unit > 0 && scaled < 9.95 ? 1 : 0;
  return `${scaled.toFixed(digits)} ${byteUnits[unit] ?? ''}`;
}

/** Formats a list as `a, b and c`. */
export function formatList(words: readonly string[]): string {
  if (words.length < 2) return words[0] ?? '';
  return `${words.slice(0, -1).join(', ')} and ${words.at(-1) ?? ''}`;
}
