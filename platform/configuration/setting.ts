/**
 * Defines settings: each has a parser, a default and a help text. The same syntax is accepted on the command
 * line, in the environment and in the configuration file.
 */

/**
 * A setting's value is invalid. The message is a fragment to which the caller prepends the setting's name.
 */
export class SettingError extends Error {
  override readonly name = 'SettingError';
}

export interface Setting<T> {
  /** The help text. */
  description: string;
  /** Name of the value in --help; '' for a boolean flag. */
  placeholder: string;
  /** Heading under which --help lists the option. */
  group: string;
  /**
   * The value to assume if the flag is given without an argument. For example, a bare `--tls` means `--tls
   * required`. If this field is omitted, the flag requires an argument.
   */
  presetText?: string;
  /** The default in its text form; null if there is no default. */
  defaultText: string | null;
  /** Parses a value. Throws SettingError if it is invalid. */
  parse: (text: string) => T;
  /** The value used if the setting is not given. */
  defaultValue: T;
  /** The allowed values of a numeric setting, for the generated reference. */
  range?: NumericRange | undefined;
  /** If true, the setting is accepted, but omitted from the help, completions and the reference. */
  isInternal?: boolean;
}

export type Settings = Record<string, Setting<unknown>>;
export type SettingValues<S extends Settings> = { [K in keyof S]: S[K] extends Setting<infer T> ? T : never };

/** Returns the default value of every setting. */
export function defaultValues<S extends Settings>(settings: S): SettingValues<S> {
  const values = Object.entries(settings).map(([key, { defaultValue }]) => [key, defaultValue]);
  return Object.fromEntries(values) as SettingValues<S>;
}

/** Returns the keys of the settings that are not internal. */
export function publicSettingKeys(settings: Settings): string[] {
  return Object.keys(settings).filter((key) => settings[key]?.isInternal !== true);
}

export interface NumericRange {
  min: number;
  max: number;
}

const unbounded: NumericRange = { min: 0, max: Number.MAX_SAFE_INTEGER };

/** Checks that `value` is an integer within `range`. `format` formats the bounds in the error message. */
function checkRange(
  value: number,
  range: NumericRange,
  text: string,
  format: (bound: number) => string,
): number {
  if (!Number.isSafeInteger(value)) throw new SettingError(`must be an integer, not '${text}'`);
  if (value >= range.min && value <= range.max) return value;
  const upperBound = range.max === Number.MAX_SAFE_INTEGER ? '' : ` and at most ${format(range.max)}`;
  throw new SettingError(`must be at least ${format(range.min)}${upperBound}, not '${text}'`);
}

export function parseInteger(text: string, range = unbounded): number {
  if (!/^\d{1,16}$/.test(text.trim())) throw new SettingError(`must be an integer, not '${text}'`);
  return checkRange(Number(text), range, text, String);
}

const dayMs = 86_400_000;
const durationUnits = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: dayMs } as const;

/** Parses a duration such as '500ms', '1.5s', '2m', '1h' or '7d' into milliseconds, the default unit. */
export function parseDurationMs(text: string, range = unbounded): number {
  const parts = /^(\d{1,12}(?:\.\d{1,6})?)\s*(ms|s|m|h|d)?$/.exec(text.trim());
  const unit = (parts?.[2] ?? 'ms') as keyof typeof durationUnits;
  if (parts === null)
    throw new SettingError(`must be a duration such as 500ms, 10s, 2m or a number of ms, not '${text}'`);
  return checkRange(Math.round(Number(parts[1]) * durationUnits[unit]), range, text, formatDuration);
}

const byteUnits = { B: 1, KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3 } as const;

/** Parses a size such as '64KiB', '8MiB' or '1GiB' into bytes, the default unit. */
export function parseBytes(text: string, range = unbounded): number {
  const parts = /^(\d{1,16})\s*(B|KiB|MiB|GiB)?$/.exec(text.trim());
  const unit = (parts?.[2] ?? 'B') as keyof typeof byteUnits;
  if (parts === null)
    throw new SettingError(`must be a size such as 64KiB, 8MiB or a number of bytes, not '${text}'`);
  return checkRange(Number(parts[1]) * byteUnits[unit], range, text, formatBytes);
}

interface CommonOptions {
  description: string;
  group?: string;
}

type NumberOptions = CommonOptions & { default: number; range?: NumericRange };

function defineSetting<T>(
  options: CommonOptions & { default: T; range?: NumericRange },
  placeholder: string,
  defaultText: string | null,
  parse: (text: string) => T,
): Setting<T> {
  const { description, group = 'Options:', default: defaultValue, range } = options;
  return { description, group, placeholder, defaultText, defaultValue, range, parse };
}

export function integerSetting(options: NumberOptions): Setting<number> {
  return defineSetting(options, 'N', String(options.default), (text) => parseInteger(text, options.range));
}

/** Defines a setting for a number from 0 to 1. */
export function ratioSetting(options: CommonOptions & { default: number }): Setting<number> {
  return defineSetting(options, 'RATIO', String(options.default), (input) => {
    if (/^(?:0(?:\.\d{1,9})?|1(?:\.0+)?)$/.test(input)) return Number(input);
    throw new SettingError(`must be a number from 0 to 1, such as 0.01, not '${input}'`);
  });
}

/** Defines a duration setting, in milliseconds. Its key must end in `Ms`. */
export function durationSetting(
  options: CommonOptions & { defaultMs: number; range?: NumericRange },
): Setting<number> {
  const { defaultMs, range } = options;
  const parse = (text: string) => parseDurationMs(text, range);
  return defineSetting({ ...options, default: defaultMs }, 'TIME', formatDuration(defaultMs), parse);
}

export function formatDuration(valueMs: number): string {
  if (valueMs >= dayMs && valueMs % dayMs === 0) return `${valueMs / dayMs}d`;
  return valueMs >= 1_000 && valueMs % 1_000 === 0 ? `${valueMs / 1_000}s` : `${valueMs}ms`;
}

function formatBytes(value: number): string {
  const unit = (['MiB', 'KiB'] as const).find((name) => value > 0 && value % byteUnits[name] === 0);
  return unit === undefined ? String(value) : `${value / byteUnits[unit]}${unit}`;
}

/** Defines a size setting, in bytes. */
export function byteSizeSetting(options: NumberOptions): Setting<number> {
  const parse = (text: string) => parseBytes(text, options.range);
  return defineSetting(options, 'SIZE', formatBytes(options.default), parse);
}

/** Defines a string setting. With `default: null`, its value is null unless it is given. */
export function stringSetting<D extends string | null>(
  options: CommonOptions & { default: D; placeholder: string; pattern?: RegExp; expected?: string },
): Setting<D | string> {
  return defineSetting<D | string>(options, options.placeholder, options.default, (input) => {
    if (input === '') throw new SettingError('must not be empty');
    if (options.pattern === undefined || options.pattern.test(input)) return input;
    throw new SettingError(`must be ${options.expected ?? 'in a valid format'}, not '${input}'`);
  });
}

export function enumSetting<const C extends string>(
  options: CommonOptions & { default: C; choices: readonly C[] },
): Setting<C> {
  return defineSetting(options, options.choices.join('|'), options.default, (input) => {
    const chosen = options.choices.find((candidate) => candidate === input);
    if (chosen !== undefined) return chosen;
    throw new SettingError(`must be one of ${options.choices.join(', ')}, not '${input}'`);
  });
}

/**
 * Defines a boolean setting: `--name` or `--no-name` on the command line, and `true` or `false` elsewhere.
 */
export function booleanSetting(options: CommonOptions & { default: boolean }): Setting<boolean> {
  return defineSetting(options, '', String(options.default), (input) => {
    if (input === 'true' || input === '1') return true;
    if (input === 'false' || input === '0') return false;
    throw new SettingError(`must be true or false, not '${input}'`);
  });
}

/** Defines a list setting. Items are separated by commas; the configuration file also accepts a list. */
export function listSetting<T>(
  options: CommonOptions & { placeholder: string; parseItem: (text: string) => T },
): Setting<T[]> {
  return defineSetting<T[]>({ ...options, default: [] }, options.placeholder, null, (input) => {
    if (input === '') throw new SettingError('must not be empty');
    return input.split(',').map((item) => options.parseItem(item.trim()));
  });
}
