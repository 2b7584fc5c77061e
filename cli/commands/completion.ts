/** Generates shell completions from the CLI's command and option definitions. */
import type { Command } from 'commander';
import { flagNames } from '../../platform/configuration/setting-name.js';
import { publicSettingKeys, type Settings } from '../../platform/configuration/setting.js';
import { UsageError } from '../exit-codes.js';
import { writeData } from '../output.js';
import type { CommandActionFactory } from './command-definition.js';

const shells = ['bash', 'zsh'] as const;
/** Hidden command that receives kubectl's completion requests. */
export const completionCommandName = '__complete';

interface Completions {
  /** For each command, its name and aliases and the words that can follow it. */
  commands: { names: string[]; words: string[] }[];
  /**
   * The words that shell completion offers before a subcommand has been typed: the subcommand names and the
   * global options.
   */
  first: string[];
}

/**
 * Commands and options that `kubectl kvorum` does not offer as completions. It cannot start a local cluster,
 * and it always connects through Kubernetes.
 */
const hiddenFromKubectl = new Set([
  'start',
  'unquarantine',
  'restore-cluster',
  'completion',
  '--kube',
  '--endpoint',
  '--controller',
]);

/**
 * Returns the script for `source <(kvorum completion bash)`. It falls back to file names if no word matches.
 */
async function completionScript(program: Command, shell: string): Promise<string> {
  // Imported lazily, because these modules have many dependencies.
  const { launcherSettings } = await import('../local/config.js');
  const { restoreSettings } = await import('../local/restore-settings.js');
  const optionsOf = (settings: Settings) =>
    publicSettingKeys(settings).flatMap((key) => flagNames(key).slice(0, 1));
  const launcherOptions = {
    start: optionsOf(launcherSettings),
    'restore-cluster': optionsOf(restoreSettings),
  };
  const { commands, first } = collectCompletions(program, launcherOptions);
  const cases = commands.map(({ names, words }) => `    ${names.join('|')}) fitting="${words.join(' ')}" ;;`);
  const caseBranches = [...cases, `    *) fitting="${first.join(' ')}" ;;`].join('\n');
  if (shell === 'bash') return bashScript(caseBranches);
  if (shell === 'zsh') return zshScript(caseBranches);
  throw new UsageError(`unsupported shell '${shell}'; supported shells are ${shells.join(' and ')}`);
}

/**
 * Returns completions in kubectl's plugin format: the matching words, then `:4` to disable file completion.
 */
function kubectlCompletion(program: Command, typed: readonly string[]): string {
  const { commands, first } = collectCompletions(program, { start: [], 'restore-cluster': [] });
  const [partial = ''] = typed.slice(-1);
  const command = commands.find(({ names }) => typed.slice(0, -1).some((word) => names.includes(word)));
  const matches = (command?.words ?? first).filter(
    (word) => word.startsWith(partial) && !hiddenFromKubectl.has(word),
  );
  return [...matches, ':4', ''].join('\n');
}

/**
 * Collects the subcommand names and options that shell completion offers.
 *
 * @param launcherOptions - Options by subcommand name. They belong to subcommands such as `start`,
 *   whose options are parsed by a separate program and are therefore not defined in `program`.
 */
function collectCompletions(program: Command, launcherOptions: Record<string, string[]>): Completions {
  const shared = longOptions(program);
  const visible = program.commands.filter((command) => command.name() !== completionCommandName);
  const commands = visible.map((command) => {
    const name = command.name();
    const own = [...longOptions(command), ...(name === 'completion' ? shells : [])];
    return {
      names: [name, ...command.aliases()],
      words: launcherOptions[name] ?? [...new Set([...own, ...shared])],
    };
  });
  return { commands, first: [...visible.map((command) => command.name()), ...shared] };
}

function longOptions(command: Command): string[] {
  return command.options.flatMap(({ long, hidden }) => (hidden ? [] : (long ?? [])));
}

function bashScript(caseBranches: string): string {
  return `_kvorum() {
  local fitting command=
  [ "$COMP_CWORD" -gt 1 ] && command="\${COMP_WORDS[1]}"
  case "$command" in
${caseBranches}
  esac
  COMPREPLY=($(compgen -W "$fitting" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _kvorum kvorum
`;
}

/** Returns the zsh script. It requires `compinit`, which most configurations already run. */
function zshScript(caseBranches: string): string {
  return `#compdef kvorum
_kvorum() {
  local fitting command=
  (( CURRENT > 2 )) && command="$words[2]"
  case "$command" in
${caseBranches}
  esac
  compadd -- \${=fitting} || _files
}
compdef _kvorum kvorum
`;
}

/** Registers `completion` and the hidden command that serves kubectl's completion requests. */
export function addCompletionCommands(program: Command, action: CommandActionFactory): void {
  const print = async (text: string) => {
    await writeData(text);
    return 'done' as const;
  };
  program
    .command('completion')
    .description('print a shell completion script; use it with: source <(kvorum completion bash)')
    .argument('<SHELL>', shells.join(' or '))
    .action(action('read', async (shell: string) => print(await completionScript(program, shell))));
  program
    .command(completionCommandName, { hidden: true })
    .argument('[WORDS...]')
    .action(action('read', (words: string[]) => print(kubectlCompletion(program, words))));
}
