/**
 * Speeds up alerting rules for tests that inject a fault and wait for its alert. Only durations are changed.
 */
import type { RulesFile } from './rules-file.js';

const unitSeconds = { s: 1, m: 60, h: 3_600, d: 86_400 } as const;

/**
 * Divides every `for` duration, range and offset by `divisor`. Ranges are at least `windowSecondsMin` long,
 * because a rate needs several scrapes. Thresholds and other numbers are unchanged.
 */
export function scaleRuleDurations(rules: RulesFile, divisor: number, windowSecondsMin: number): RulesFile {
  const shorter = (duration: string, secondsMin: number) =>
    `${Math.max(secondsMin, Math.round(parsePrometheusDuration(duration) / divisor))}s`;
  return {
    groups: rules.groups.map((group) => ({
      ...group,
      rules: group.rules.map((rule) => ({
        ...rule,
        expr: rule.expr
          .replace(/\[(\w+)\]/g, (_, window: string) => `[${shorter(window, windowSecondsMin)}]`)
          .replace(/\boffset (\w+)/g, (_, duration: string) => `offset ${shorter(duration, 1)}`),
        ...(rule.for === undefined ? {} : { for: shorter(rule.for, 1) }),
      })),
    })),
  };
}

/** Parses a Prometheus duration, such as `90s` or `1h30m`, into seconds. Throws if it is invalid. */
export function parsePrometheusDuration(duration: string): number {
  if (!/^(\d+[smhd])+$/.test(duration)) throw new Error(`not a duration: ${duration}`);
  let seconds = 0;
  for (const [, count, unit] of duration.matchAll(/(\d+)([smhd])/g)) {
    seconds += Number(count) * unitSeconds[unit as keyof typeof unitSeconds];
  }
  return seconds;
}
