/**
 * Structured logging. Each entry has a constant message and variable fields. The output is one JSON object
 * per line, or a human-readable format for terminals.
 */
import { pino } from 'pino';
import type { LogEventName } from '../core/log-event.js';
import { standardOutput } from './standard-output.js';

/** Size of the unwritten output above which entries are dropped. */
const maxBacklogBytes = 1024 * 1024;

export type LogFields = Record<string, unknown> & { event?: LogEventName };

export const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];
export const logFormats = ['auto', 'json', 'pretty'] as const;
export type LogFormat = (typeof logFormats)[number];

/** Number of log entries by level, including those below the configured level. */
export type LogCounts = Record<'debug' | 'info' | 'warn' | 'error', number>;

export function createLogCounts(): LogCounts {
  return { debug: 0, info: 0, warn: 0, error: 0 };
}

export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

export interface LoggerOptions {
  level: LogLevel;
  format: LogFormat;
  /** Fields added to every entry, which identify the process. */
  fields: LogFields;
  /** Receives each formatted line. Defaults to standard output. */
  write?: (line: string) => void;
  /** Counters to increment for each entry. */
  counts?: LogCounts;
}

export function createLogger(options: LoggerOptions): Logger {
  const write = options.write ?? writeEntry;
  const pretty = options.format === 'pretty' || (options.format === 'auto' && process.stdout.isTTY);
  const destination = { write: pretty ? prettyWriter(write) : write };
  const settings = {
    level: options.level,
    base: options.fields,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const inner = pino(settings, destination);
  const counts = options.counts ?? createLogCounts();
  const at = (level: keyof LogCounts) => (message: string, fields?: LogFields) => {
    counts[level] += 1;
    inner[level](fields ?? {}, message);
  };
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
  };
}

/** Writes an entry immediately if possible, so that it is not lost if the process is killed. */
function writeEntry(line: string): void {
  const output = standardOutput();
  if (output.backlogBytes <= maxBacklogBytes) output.write(line);
  output.flush();
}

/** Reformats JSON lines as `21:03:44.120 info  worker-1 ring adopted version=12 epoch=40`. */
function prettyWriter(write: (line: string) => void): (line: string) => void {
  return (line) => {
    const { time, level, msg, name, ...fields } = JSON.parse(line) as Record<string, unknown>;
    const data = Object.entries(fields).map(([key, value]) => ` ${key}=${prettyValue(value)}`);
    const head = `${String(time).slice(11, 23)} ${String(level).padEnd(5)}`;
    write(`${head} ${name === undefined ? '' : `${prettyValue(name)} `}${String(msg)}${data.join('')}\n`);
  };
}

function prettyValue(value: unknown): string {
  return typeof value === 'string' && /^[\w.:/@+-]+$/.test(value) ? value : JSON.stringify(value);
}
