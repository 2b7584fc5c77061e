/** What a shell needs to complete commands and options: words that the program itself knows. */
import type { Command } from 'commander';
import { flagNames } from '../platform/configuration/setting-name.js';
import { UsageError } from './exit-codes.js';

export const shells = ['bash', 'zsh'] as const;
/** The command by which kubectl's question arrives. */
export const completionQuestion = '__complete';

interface Choices {
  /** By the names of a command, what can follow it. */
  commands: { names: string[]; words: string[] }[];
  /** Before there is a command. */
  first: string[];
}

/** In Kubernetes there is nothing to start, and which store it is has been said. */
const notForKubectl = new Set(['start', 'restore', 'completion', '--kube', '--endpoint', '--controller']);

/** For `source <(kvorum completion bash)`. Where no word fits, files do: `put KEY @FILE`. */
export async function completionScript(program: Command, shell: string): Promise<string> {
  // Read for this alone: they are many.
  const { launcherSettings } = await import('../launcher/config.js');
  const { restoreSettings } = await import('../launcher/restore-settings.js');
  const optionsOf = (settings: object) => Object.keys(settings).flatMap((key) => flagNames(key).slice(0, 1));
  const launched = { start: optionsOf(launcherSettings), restore: optionsOf(restoreSettings) };
  const { commands, first } = choicesOf(program, launched);
  const cases = commands.map(({ names, words }) => `    ${names.join('|')}) fitting="${words.join(' ')}" ;;`);
  const choice = [...cases, `    *) fitting="${first.join(' ')}" ;;`].join('\n');
  if (shell === 'bash') return bashScript(choice);
  if (shell === 'zsh') return zshScript(choice);
  throw new UsageError(`there is no completion for '${shell}', only for ${shells.join(' and ')}`);
}

/** What kubectl asks its plugins for: the words that fit, and then that no files do. */
export function kubectlCompletion(program: Command, typed: readonly string[]): string {
  const { commands, first } = choicesOf(program, { start: [], restore: [] });
  const [begun = ''] = typed.slice(-1);
  const command = commands.find(({ names }) => typed.slice(0, -1).some((word) => names.includes(word)));
  const fitting = (command?.words ?? first).filter(
    (word) => word.startsWith(begun) && !notForKubectl.has(word),
  );
  return [...fitting, ':4', ''].join('\n');
}

/** `launched`: options of commands that are programs of their own. */
function choicesOf(program: Command, launched: Record<string, string[]>): Choices {
  const shared = longOptions(program);
  const shown = program.commands.filter((command) => command.name() !== completionQuestion);
  const commands = shown.map((command) => {
    const name = command.name();
    const own = [...longOptions(command), ...(name === 'completion' ? shells : [])];
    const ofProgram = launched[name] ?? [];
    return {
      names: [name, ...command.aliases()],
      // `restore` is a command as well as a program.
      words: name === 'start' ? ofProgram : [...new Set([...own, ...ofProgram, ...shared])],
    };
  });
  return { commands, first: [...shown.map((command) => command.name()), ...shared] };
}

function longOptions(command: Command): string[] {
  return command.options.flatMap(({ long }) => long ?? []);
}

function bashScript(choice: string): string {
  return `_kvorum() {
  local fitting command=
  [ "$COMP_CWORD" -gt 1 ] && command="\${COMP_WORDS[1]}"
  case "$command" in
${choice}
  esac
  COMPREPLY=($(compgen -W "$fitting" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _kvorum kvorum
`;
}

/** Needs `compinit`, which most set-ups have run. */
function zshScript(choice: string): string {
  return `#compdef kvorum
_kvorum() {
  local fitting command=
  (( CURRENT > 2 )) && command="$words[2]"
  case "$command" in
${choice}
  esac
  compadd -- \${=fitting} || _files
}
compdef _kvorum kvorum
`;
}
