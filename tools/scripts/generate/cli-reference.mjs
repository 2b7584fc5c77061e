// Generates the sections of docs/reference/cli.md from the command definitions.
import { exitCodes } from '../../../dist/cli/exit-codes.js';
import { createProgram } from '../../../dist/cli/root-command.js';
import { helpSentence, pageWithSections } from './page-sections.mjs';
import { code, table } from './schema-tables.mjs';

/** Returns the file name and text of the CLI reference. */
export function cliReference(root) {
  const program = createProgram(() => Promise.resolve());
  const help = program.createHelp();
  const commands = program.commands.filter((command) => help.visibleCommands(program).includes(command));
  const codes = Object.values(exitCodes).map((exit) => [String(exit.code), exit.meaning]);
  return pageWithSections(root, 'docs/reference/cli.md', {
    'exit codes': table(['Code', 'Meaning'], codes),
    'global options': table(['Option', 'Description'], optionRows(help, program)),
    commands: commands.map((command) => commandSection(help, command)).join('\n\n'),
  });
}

function optionRows(help, command) {
  return command.options
    .filter(({ hidden }) => !hidden)
    .map((option) => [code(option.flags), helpSentence(help.optionDescription(option))]);
}

function commandSection(help, command) {
  const rows = [
    ...command.registeredArguments.map((one) => [
      code(one.name()),
      helpSentence(help.argumentDescription(one)),
    ]),
    ...optionRows(help, command),
  ];
  return [
    `### kvorum ${command.name()}`,
    helpSentence(command.description()),
    `\`\`\`text\n${help.commandUsage(command)}\n\`\`\``,
    ...(rows.length === 0 ? [] : [table(['Argument or option', 'Description'], rows)]),
  ].join('\n\n');
}
