/** Parses command-line options and generates help text from a table of settings, using commander. */
import { Command, CommanderError, Option } from 'commander';
import { flagNames } from './setting-name.js';
import { publicSettingKeys, type Setting, type Settings } from './setting.js';

export interface ProgramDescription {
  /** The command name. */
  name: string;
  description: string;
  /** Text printed after the options in --help. */
  epilog?: string;
  /** Keys of the settings that --help lists; defaults to all. --help-all also lists the rest. */
  commonOptions?: readonly string[];
  /** Output of --version. If omitted, the option does not exist. */
  version?: string;
}

/**
 * The result of parsing a command line: the flag values, a help text to print, or a usage error. `texts` maps
 * each flag's camel-case name, such as `dataDir`, to its raw string value.
 */
export type CommandLine =
  | { type: 'values'; texts: Map<string, string> }
  | { type: 'help'; text: string }
  | { type: 'wrong'; problem: string };

export function parseCommandLine(
  program: ProgramDescription,
  settings: Settings,
  commandArguments: readonly string[],
): CommandLine {
  const showsAll = commandArguments.includes('--help-all');
  const publicKeys = publicSettingKeys(settings);
  const commonOptions = showsAll || program.commonOptions === undefined ? publicKeys : program.commonOptions;
  let printed = '';
  const command = new Command(program.name)
    .description(program.description)
    .allowExcessArguments(false)
    .exitOverride()
    .configureHelp({ minWidthToWrap: 30 })
    .configureOutput({ writeOut: (text) => (printed += text), writeErr: () => undefined })
    .helpOption('-h, --help', 'show this help');
  if (program.version !== undefined) command.version(program.version, '--version', 'show the version');
  const configOption = new Option('--config <FILE>', 'read settings from a YAML or JSON file');
  command.addOption(configOption.helpGroup('Options:'));
  for (const [key, setting] of Object.entries(settings)) {
    addSetting(command, key, setting, !commonOptions.includes(key));
  }
  const more = publicKeys.length - commonOptions.length;
  if (more > 0) command.option('--help-all', `show all options, including ${more} advanced ones`);
  command.addHelpText('after', formatEpilog(program));
  try {
    command.parse(showsAll ? ['--help'] : [...commandArguments], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const isHelp = ['commander.helpDisplayed', 'commander.version'].includes(error.code);
    if (isHelp) return { type: 'help', text: printed };
    return { type: 'wrong', problem: error.message.replace(/^error: /, '') };
  }
  return collect(command);
}

function addSetting(command: Command, key: string, setting: Setting<unknown>, isHidden: boolean): void {
  const shown = (setting.defaultText ?? '') === '' ? '' : ` (default: ${setting.defaultText})`;
  for (const [index, flag] of flagNames(key).entries()) {
    const isSwitch = setting.placeholder === '';
    const form = isSwitch && setting.defaultValue === true ? flag.replace('--', '--no-') : flag;
    const value = setting.presetText === undefined ? `<${setting.placeholder}>` : `[${setting.placeholder}]`;
    const flags = isSwitch ? form : `${form} ${value}`;
    const option = new Option(flags, setting.description + (isSwitch ? '' : shown));
    if (setting.presetText !== undefined) option.preset(setting.presetText);
    command.addOption(option.helpGroup(setting.group).hideHelp(isHidden || index > 0));
    if (isSwitch) command.addOption(new Option(opposite(form)).hideHelp());
  }
}

function opposite(form: string): string {
  return form.startsWith('--no-') ? form.replace('--no-', '--') : form.replace('--', '--no-');
}

function collect(command: Command): CommandLine {
  const texts = new Map<string, string>();
  for (const [name, value] of Object.entries(command.opts<Record<string, string | boolean>>())) {
    if (command.getOptionValueSource(name) === 'cli') texts.set(name, String(value));
  }
  return { type: 'values', texts };
}

function formatEpilog(program: ProgramDescription): string {
  return `
TIME is a duration such as 500ms, 10s, 2m, 1h or 7d. A number without a unit means milliseconds.
SIZE is a size such as 64KiB, 8MiB or 1GiB. A number without a unit means bytes.
Every option is also an environment variable and a configuration file key: --data-dir is
KVORUM_DATA_DIR and dataDir. Flags override variables, and variables override the file.
${program.epilog ?? ''}`;
}
