/** Types, argument parsers and help texts that the command definitions share. */
import { InvalidArgumentError, Option } from 'commander';
import { parseDurationMs, parseInteger, SettingError } from '../../platform/configuration/setting.js';
import type { CommandOutcome } from '../exit-codes.js';

/**
 * Implements a command. It receives the command's arguments, followed by its options, including the global
 * ones. A numeric result is the exit code of a child process.
 */
type CommandHandler = (...parameters: never[]) => Promise<CommandOutcome | number>;

/**
 * Wraps a command's handler in an action callback for the commander library. `access` is `write` for commands
 * that modify data. If such a command fails unexpectedly, its exit code reports that data may have changed.
 */
export type CommandActionFactory = (access: 'read' | 'write', handler: CommandHandler) => () => Promise<void>;

/** Help texts of the arguments and options that several commands have. */
export const sharedHelpTexts = {
  key: 'key, in UTF-8; at most 1,024 bytes',
  prefix: 'key prefix; omit it to select all keys',
  value: 'value, - to read stdin, or @FILE to read a file (default: stdin, if it is redirected)',
  contentType:
    'media type of the value (default: text/plain for a literal VALUE, otherwise application/octet-stream)',
  controller: 'URL of the controller (default: the URL that the workers report)',
  sourceCluster: 'ID of the cluster or timeline, if the backup target contains several',
  backupIdentity: 'file with the age private key that decrypts backups',
};

/**
 * Parses a duration argument, such as `15s`, into milliseconds. A number without a unit is rejected as
 * ambiguous: the HTTP API uses seconds, whereas the server's settings use milliseconds.
 */
export function parseDuration(text: string): number {
  if (/^\d+$/.test(text)) throw new InvalidArgumentError(`Add a time unit: ${text}s or ${text}ms.`);
  return asArgument(() => parseDurationMs(text, { min: 1, max: 2 ** 31 - 1 }));
}

/** Returns an option that takes a duration and has a default, such as `15s`. Its value is in milliseconds. */
export function createDurationOption(flags: string, description: string, defaultText: string): Option {
  return new Option(flags, description)
    .argParser(parseDuration)
    .default(parseDuration(defaultText), defaultText);
}

/** The options of a command that can wait for the operator. */
export interface WaitOptions {
  wait?: boolean;
  /** How long to wait, in milliseconds. */
  waitTimeout: number;
}

export function createWaitTimeoutOption(): Option {
  return createDurationOption('--wait-timeout <TIME>', 'how long to wait for the operator', '1h');
}

/** Converts an optional duration from milliseconds to seconds, the unit of the client's TTLs and delays. */
export function toSeconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1_000;
}

/** Parses an ISO 8601 timestamp with a time zone into Unix milliseconds. */
export function parseTimestamp(text: string): number {
  const time = /T.*(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : NaN;
  if (!Number.isNaN(time)) return time;
  throw new InvalidArgumentError('Expected a timestamp with a time zone, such as 2026-12-18T02:45Z.');
}

/** Returns a parser for integers from 0 to `max`. */
export function createIntegerParser(max: number): (text: string) => number {
  return (text) => asArgument(() => parseInteger(text, { min: 0, max }));
}

function asArgument(parse: () => number): number {
  try {
    return parse();
  } catch (error) {
    if (error instanceof SettingError) throw new InvalidArgumentError(`It ${error.message}.`);
    throw error;
  }
}
