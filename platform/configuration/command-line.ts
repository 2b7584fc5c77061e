/** Parses command-line options and generates help text from a table of settings, using commander. */
import { Command, CommanderError, Option } from 'commander';
import { fileNames, flagNames, kebabCase } from './setting-name.js';
import type { Setting, Settings } from './setting.js';

export interface ProgramDescription {
  /** The command name. */
  name: string;
  description: string;
  /** Text printed after the options in --help. */
  closing?: string;
  /** Keys of the settings that --help lists; defaults to all. --help-all also lists the rest. */
  usual?: readonly string[];
  /** Output of --version. If omitted, the option does not exist. */
  version?: string;
}

export type CommandLine =
  | { type: 'values'; texts: Map<string, string>; configFile: string | null }
  | { type: 'help'; text: string }
  | { type: 'wrong'; problem: string };

export function parseCommandLine(
  program: ProgramDescription,
  settings: Settings,
  commandArguments: readonly string[],
): CommandLine {
  const isAllAsked = commandArguments.includes('--help-all');
  const usual = isAllAsked || program.usual === undefined ? Object.keys(settings) : program.usual;
  let printed = '';
  const command = new Command(program.name)
    .description(program.description)
    .allowExcessArguments(false)
    .exitOverride()
    .configureOutput({ writeOut: (text) => (printed += text), writeErr: () => undefined })
    .helpOption('-h, --help', 'shows this');
  if (program.version !== undefined) command.version(program.version, '--version', 'shows the version');
  command.addOption(
    new Option('--config <FILE>', 'YAML or JSON file with settings (KVORUM_CONFIG)').helpGroup('Options:'),
  );
  const keyOf = new Map<string, string>();
  for (const [key, setting] of Object.entries(settings)) {
    addSetting(command, keyOf, key, setting, !usual.includes(key));
  }
  const more = Object.keys(settings).length - usual.length;
  if (more > 0) command.option('--help-all', `shows the other ${more} options too`);
  command.addHelpText('after', closingOf(program));
  try {
    command.parse(isAllAsked ? ['--help'] : [...commandArguments], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const isAnswered = ['commander.helpDisplayed', 'commander.version'].includes(error.code);
    if (isAnswered) return { type: 'help', text: printed };
    return { type: 'wrong', problem: error.message.replace(/^error: /, '') };
  }
  return collect(command, keyOf);
}

function addSetting(
  command: Command,
  keyOf: Map<string, string>,
  key: string,
  setting: Setting<unknown>,
  isHidden: boolean,
): void {
  const shown = setting.defaultText === null ? '' : ` (default: ${setting.defaultText})`;
  for (const [index, flag] of flagNames(key).entries()) {
    const isSwitch = setting.placeholder === '';
    const form = isSwitch && setting.defaultValue === true ? flag.replace('--', '--no-') : flag;
    const value = setting.textAlone === undefined ? `<${setting.placeholder}>` : `[${setting.placeholder}]`;
    const option = new Option(
      isSwitch ? form : `${form} ${value}`,
      setting.description + (isSwitch ? '' : shown),
    );
    if (setting.textAlone !== undefined) option.preset(setting.textAlone);
    command.addOption(option.helpGroup(setting.group).hideHelp(isHidden || index > 0));
    if (isSwitch) command.addOption(new Option(opposite(form)).hideHelp());
  }
  for (const name of fileNames(key)) keyOf.set(attributeName(name), key);
}

function opposite(form: string): string {
  return form.startsWith('--no-') ? form.replace('--no-', '--') : form.replace('--', '--no-');
}

/** Returns the property name under which commander reports the option. */
function attributeName(name: string): string {
  return kebabCase(name).replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

function collect(command: Command, keyOf: Map<string, string>): CommandLine {
  const texts = new Map<string, string>();
  let configFile: string | null = null;
  for (const [name, value] of Object.entries(command.opts<Record<string, string | boolean>>())) {
    if (command.getOptionValueSource(name) !== 'cli') continue;
    const key = keyOf.get(name);
    if (name === 'config') configFile = String(value);
    if (key === undefined) continue;
    if (texts.has(key)) {
      return { type: 'wrong', problem: `${flagNames(key).join(' and ')} are one setting: give it once` };
    }
    texts.set(key, String(value));
  }
  return { type: 'values', texts, configFile };
}

function closingOf(program: ProgramDescription): string {
  return `
Times take a unit (500ms, 10s, 2m; a plain number is milliseconds), sizes too (64KiB, 8MiB).
Each option can also be given as KVORUM_… in the environment (--data-dir: KVORUM_DATA_DIR) or in a
file (dataDir:). The command line goes before the environment, the environment before the file.
${program.closing ?? ''}`;
}
