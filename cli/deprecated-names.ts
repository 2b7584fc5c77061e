/** The command and option names of release 0.2.0. They work with a warning, and are hidden from help. */
import { Help, Option, type Command } from 'commander';
import { printNotice } from './output.js';

interface DeprecatedName {
  /** The commands that accept the deprecated name, by their current names. */
  commands: readonly string[];
  /** The deprecated name. It is an option name if `option` is set, and a command name otherwise. */
  old: string;
  /** The current name of the option. Omitted if the command itself was renamed. */
  option?: string;
  /** The values that were renamed, from the old to the current spelling. */
  values?: ReadonlyMap<string, string>;
}

const conflictValues = new Map([
  ['keep', 'skip'],
  ['replace', 'overwrite'],
]);

const deprecatedNames: readonly DeprecatedName[] = [
  { commands: ['enqueue'], old: 'append' },
  { commands: ['consume'], old: 'work' },
  { commands: ['backup-keygen'], old: 'backup-key' },
  { commands: ['get'], old: 'at', option: 'at-version' },
  { commands: ['put', 'undo'], old: 'with', option: 'owner' },
  { commands: ['put', 'enqueue'], old: 'type', option: 'content-type' },
  { commands: ['watch'], old: 'into', option: 'sync-dir' },
  { commands: ['history', 'undo', 'verify', 'restore'], old: 'store', option: 'source-cluster' },
  { commands: ['restore'], old: 'existing', option: 'on-conflict', values: conflictValues },
];

/** Adds the deprecated names to the commands of `program`, which must already be registered. */
export function addDeprecatedNames(program: Command): void {
  for (const { commands, old, option, values } of deprecatedNames) {
    for (const command of program.commands.filter((one) => commands.includes(one.name()))) {
      if (option === undefined) {
        command.alias(old).hook('preAction', () => {
          if (program.args[0] === old) printNotice(`warning: ${old} is deprecated; use ${command.name()}`);
        });
        continue;
      }
      command.addOption(new Option(`--${old} <VALUE>`).hideHelp()).on(`option:${old}`, (text: string) => {
        printNotice(`warning: --${old} is deprecated; use --${option}`);
        // The event runs the parser of the current option and subjects the value to its conflict checks.
        (command as Command & NodeJS.EventEmitter).emit(`option:${option}`, values?.get(text) ?? text);
      });
    }
  }
}

/**
 * Help configuration for the commander library that hides deprecated command names. By default, commander
 * would list them as aliases.
 */
export const withoutDeprecatedAliases = {
  subcommandTerm: (command: Command) => withoutAlias(new Help().subcommandTerm(command)),
  commandUsage: (command: Command) => withoutAlias(new Help().commandUsage(command)),
};

function withoutAlias(usage: string): string {
  return usage.replace(/\|([\w-]+)/, (alias, name) =>
    deprecatedNames.some(({ old }) => old === name) ? '' : alias,
  );
}
