/** Tests that the command and option names of release 0.2.0 still work. */
import { afterEach, expect, it, jest } from '@jest/globals';
import { createProgram } from '../../../cli/root-command.js';

afterEach(() => {
  jest.restoreAllMocks();
});

/** Parses a command line without running the command. */
async function parse(line: string) {
  let stderr = '';
  jest.spyOn(process.stderr, 'write').mockImplementation((text) => Boolean((stderr += String(text))));
  const parsed = { name: '', options: {}, help: '' };
  await createProgram(() => Promise.resolve())
    .hook('preAction', (program, command) => {
      const help = program.helpInformation() + command.helpInformation();
      Object.assign(parsed, { name: command.name(), options: command.opts(), help });
    })
    .parseAsync(line.split(' '), { from: 'user' });
  return { ...parsed, stderr };
}

it.each([
  ['append', 'append q v', 'enqueue q v'],
  ['work', '--timeout 1s work q -- true', 'consume q -- true'],
  ['backup-key', 'backup-key', 'backup-keygen'],
  ['--at', 'get k --at 1-1', 'get k --at-version 1-1'],
  ['--with', 'put k v --with o', 'put k v --owner o'],
  ['--with', 'undo k --with=o', 'undo k --owner o'],
  ['--type', 'put k v --type a/b', 'put k v --content-type a/b'],
  ['--type', 'enqueue q v --type a/b', 'enqueue q v --content-type a/b'],
  ['--into', 'watch p/ --into d', 'watch p/ --sync-dir d'],
  ['--store', 'history k --store c', 'history k --source-cluster c'],
  ['--store', 'undo k --store c', 'undo k --source-cluster c'],
  ['--store', 'verify d --store c', 'verify d --source-cluster c'],
  ['--store', 'restore p --store c', 'restore p --source-cluster c'],
  ['--existing', 'restore p --existing keep', 'restore p --on-conflict skip'],
  ['--existing', 'restore p --existing replace', 'restore p --on-conflict overwrite'],
])(
  'the CLI accepts the deprecated name %s with a warning and omits it from the help: %s',
  async (old, deprecatedLine, currentLine) => {
    const { name, options, help, stderr } = await parse(currentLine);
    expect(stderr).toBe('');
    expect(help).not.toMatch(new RegExp(`(\\||  )${old}\\s`));
    expect(await parse(deprecatedLine)).toMatchObject({
      name,
      options,
      stderr: expect.stringContaining(`${old} is deprecated; use `),
    });
  },
);

it('the CLI detects conflicts between options even if one is given by its deprecated name', async () => {
  await expect(parse('put k v --with o --ttl 1s')).rejects.toThrow('cannot be used with');
});
