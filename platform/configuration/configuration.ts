/**
 * Reads a process's settings with this precedence:
 *
 *   command line  >  KVORUM_… environment  >  file (--config)  >  defaults
 *
 * All errors are reported together, each with the source of the invalid value.
 */
import { parse as parseYaml } from 'yaml';
import { backupSecretVariables } from './backup-decryption-key-setting.js';
import { parseCommandLine, type ProgramDescription } from './command-line.js';
import { environmentVariableName, environmentPrefix, configFileKeys, flagName } from './setting-name.js';
import { SettingError, type Settings, type SettingValues } from './setting.js';

/** Exit code for an invalid configuration. */
export const configurationExitCode = 2;

/**
 * Matches variables that no Kvorum process reads, but that appear to configure access control, consistency or
 * backups. They are errors, because the process would otherwise run without the intended protection.
 */
const protectiveVariable =
  /^KVORUM_((WAIT_FOR_)?ACCESS|LOCAL_DOOR|AUDIT|READS|BACKUP_(TO|AT|KEEP|ENCRYPT_TO|LOG_(KEEP|EVERY)(_MS)?))$/;

export interface ConfigurationInput {
  commandArguments: readonly string[];
  environment: Readonly<Record<string, string | undefined>>;
  /** Reads a text file. Throws if it does not exist. */
  readFile: (path: string) => string;
}

export type Configuration<S extends Settings> =
  | {
      type: 'values';
      values: SettingValues<S>;
      /**
       * The raw string value of each setting that was set explicitly (not left at its default), by setting
       * name.
       */
      given: ReadonlyMap<string, string>;
      warnings: string[];
    }
  | { type: 'help'; text: string }
  | { type: 'wrong'; problems: string[] };

interface Given {
  text: string;
  /** The flag, variable or file entry that supplied the value, for error messages. */
  origin: string;
}

interface Sources {
  given: Map<string, Given>;
  problems: string[];
  warnings: string[];
}

export function readConfiguration<S extends Settings>(
  program: ProgramDescription,
  settings: S,
  input: ConfigurationInput,
): Configuration<S> {
  const commandLine = parseCommandLine(program, settings, input.commandArguments);
  if (commandLine.type === 'help') return commandLine;
  if (commandLine.type === 'wrong') return { type: 'wrong', problems: [commandLine.problem] };
  const sources: Sources = { given: new Map(), problems: [], warnings: [] };
  // Read the sources from lowest to highest precedence: later ones overwrite earlier ones.
  const configFile = commandLine.texts.get('config') ?? input.environment[`${environmentPrefix}CONFIG`] ?? '';
  if (configFile !== '') readFileInto(sources, settings, configFile, input);
  readEnvironmentInto(sources, settings, input);
  merge(sources, settings, (name) => commandLine.texts.get(name), flagName);
  return parseValues(settings, sources);
}

/**
 * Reads the settings from one configuration source, such as the environment or the configuration file, and
 * adds them to `sources`.
 *
 * A source may contain a duration both with and without the suffix `Ms`. That is an error only if the two
 * values differ.
 *
 * @param lookUp - Returns the source's value for a setting name, such as `dataDir`.
 * @param originOf - Converts a setting name to its form in the source, such as `KVORUM_DATA_DIR`, for
 *   messages.
 */
function merge(
  sources: Sources,
  settings: Settings,
  lookUp: (name: string) => string | undefined,
  originOf: (name: string) => string,
): void {
  for (const key of Object.keys(settings)) {
    const [first, ...others] = configFileKeys(key).flatMap((name) => {
      const text = lookUp(name);
      return text === undefined ? [] : { text, origin: originOf(name) };
    });
    if (first === undefined) continue;
    const conflicting = others.find(({ text }) => text !== first.text);
    if (conflicting !== undefined)
      sources.problems.push(
        `${first.origin} and ${conflicting.origin} are the same setting; specify only one`,
      );
    sources.given.set(key, first);
  }
}

function parseValues<S extends Settings>(settings: S, sources: Sources): Configuration<S> {
  const { given, problems, warnings } = sources;
  const values: Record<string, unknown> = {};
  for (const [key, setting] of Object.entries(settings)) {
    const found = given.get(key);
    try {
      values[key] = found === undefined ? setting.defaultValue : setting.parse(found.text);
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      problems.push(`${found?.origin ?? key} ${error.message}`);
    }
  }
  if (problems.length > 0) return { type: 'wrong', problems };
  const texts = new Map([...given].map(([key, { text }]) => [key, text]));
  return { type: 'values', values: values as SettingValues<S>, given: texts, warnings };
}

function readFileInto(sources: Sources, settings: Settings, path: string, input: ConfigurationInput): void {
  let document: unknown;
  try {
    document = parseYaml(input.readFile(path));
  } catch (error) {
    sources.problems.push(`config file ${path} cannot be read: ${firstLine(error)}`);
    return;
  }
  if (document === null || document === undefined) return;
  if (typeof document !== 'object' || Array.isArray(document)) {
    sources.problems.push(`config file ${path} must contain a mapping of setting names to values`);
    return;
  }
  const known = new Set(Object.keys(settings).flatMap(configFileKeys));
  const originOf = (name: string) => `${path}: ${name}`;
  const texts = new Map<string, string>();
  for (const [name, value] of Object.entries(document)) {
    const text = toSettingText(value);
    if (!known.has(name)) sources.problems.push(`${originOf(name)} is not a known setting`);
    else if (text === null) sources.problems.push(`${originOf(name)} must be a scalar or a list of scalars`);
    else texts.set(name, text);
  }
  merge(sources, settings, (name) => texts.get(name), originOf);
}

function firstLine(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  return message.split('\n')[0] ?? message;
}

/** Converts a value from the configuration file to its command-line form. Returns null for nested values. */
function toSettingText(value: unknown): string | null {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (!Array.isArray(value)) return null;
  const items = value.map((item) => (Array.isArray(item) ? null : toSettingText(item)));
  return items.includes(null) ? null : items.join(',');
}

function readEnvironmentInto(
  sources: Sources,
  settings: Settings,
  { environment }: ConfigurationInput,
): void {
  merge(sources, settings, (name) => environment[environmentVariableName(name)], environmentVariableName);
  const knownNames = ['config', ...Object.keys(settings).flatMap(configFileKeys)];
  const known = new Set([...knownNames.map(environmentVariableName), ...backupSecretVariables]);
  // Most unknown variables cause only a warning: they may belong to another Kvorum process, and Kubernetes
  // injects variables for Services.
  for (const name of Object.keys(environment)) {
    if (!name.startsWith(environmentPrefix) || known.has(name)) continue;
    const messages = protectiveVariable.test(name) ? sources.problems : sources.warnings;
    messages.push(`${name} is not a known setting`);
  }
}
