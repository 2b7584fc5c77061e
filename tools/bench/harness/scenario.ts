/** Defines a benchmark scenario: its command-line options and the report that it returns. */
import { parseDurationMs, parseInteger } from '../../../platform/configuration/setting.js';
import type { Chart } from '../report/svg.js';
import type { Table } from '../report/table.js';
import type { Harness } from './harness.js';

export interface Report {
  /** Versions and settings that are needed to interpret the tables. */
  summary?: string;
  tables: Table[];
  charts?: Chart[];
  /** Individual measurements behind the tables. They appear only in the JSON output. */
  samples?: object[];
}

export interface OptionSpec<Value> {
  help: string;
  /** Default value in command-line syntax, or null for a flag without an argument. */
  defaultText: string | null;
  /** Parses the argument. Throws if it is invalid. */
  parse: (text: string) => Value;
}

/** Options by camelCase name. `warmUp` becomes `--warm-up`. */
type OptionSpecs = Record<string, OptionSpec<unknown>>;

export type OptionValues<Specs extends OptionSpecs> = {
  [Name in keyof Specs]: ReturnType<Specs[Name]['parse']>;
};

export interface Scenario<Specs extends OptionSpecs = OptionSpecs> {
  /** Name of the subcommand. */
  name: string;
  summary: string;
  options: Specs;
  run(options: OptionValues<Specs>, harness: Harness): Promise<Report>;
}

/** Returns `scenario` unchanged. Exists to infer the types of the option values from their specifications. */
export function defineScenario<Specs extends OptionSpecs>(scenario: Scenario<Specs>): Scenario<Specs> {
  return scenario;
}

export function integer(help: string, defaultValue: number, min = 1): OptionSpec<number> {
  return { help, defaultText: String(defaultValue), parse: (value) => parseCount(value, min) };
}

/** Defines a comma-separated list of positive integers. */
export function integers(help: string, defaultText: string): OptionSpec<number[]> {
  return { help, defaultText, parse: (list) => list.split(',').map((value) => parseCount(value, 1)) };
}

/** Defines a duration such as `90s` or `10m`. Its value is in seconds. */
export function duration(help: string, defaultText: string): OptionSpec<number> {
  return { help, defaultText, parse: parseSeconds };
}

/** Defines a string option that is empty by default. */
export function text(help: string): OptionSpec<string> {
  return { help, defaultText: '', parse: (value) => value };
}

export function flag(help: string): OptionSpec<boolean> {
  return { help, defaultText: null, parse: () => true };
}

function parseCount(value: string, min: number): number {
  return parseInteger(value, { min, max: Number.MAX_SAFE_INTEGER });
}

function parseSeconds(value: string): number {
  if (/\d$/.test(value)) throw new Error('A duration requires a unit, such as 90s or 10m.');
  return parseDurationMs(value) / 1_000;
}
