/** Listing of a directory target that contains directories which the process may not read. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

/** Runs in a child process, because permissions do not apply to root. It prints one outcome per target. */
const script = `
const { DirectoryTarget } = await import(process.argv[1]);
if (process.getuid() === 0) process.setuid(65534);
const outcomes = [];
for (const folder of process.argv.slice(2)) {
  const outcome = { names: [], warnings: 0 };
  const target = new DirectoryTarget(folder, () => (outcome.warnings += 1));
  try {
    for await (const { name } of target.list('')) outcome.names.push(name);
    outcomes.push(outcome);
  } catch (error) {
    outcomes.push(error.kind);
  }
}
console.log(JSON.stringify(outcomes));`;

it('listing a backup directory skips unreadable unrelated directories with a warning, and fails on those that may hide backups', async () => {
  const timeline = 'shop_kv/controller-0483ef65-494028877-d8d95ba6';
  const unrelated = ['lost+found', '.snapshot', 'other/private', 'shop_kv/lost+found'];
  const related = [
    timeline,
    `${timeline}/backups`,
    `${timeline}/backups/2026-12-18T03-17-02Z`,
    `${timeline}/log/marks`,
  ];
  const root = createTempDirectory();
  const cases = [...unrelated, ...related].map((name, index) => ({
    name,
    folder: path.join(root, String(index)),
  }));
  for (const { name, folder } of cases) {
    await new DirectoryTarget(folder).put('file', Buffer.from('x'));
    mkdirSync(path.join(folder, name), { recursive: true });
  }
  execFileSync('chmod', ['-R', 'a+rX', root]);
  const setModes = (mode: number) =>
    cases.forEach(({ name, folder }) => chmodSync(path.join(folder, name), mode));
  setModes(0);
  try {
    const module = path.resolve(import.meta.dirname, '../../../backup/targets/directory-target.js');
    const args = ['--input-type=module', '-e', script, module, ...cases.map(({ folder }) => folder)];
    expect(JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }))).toEqual([
      ...unrelated.map(() => ({ names: ['file'], warnings: 1 })),
      ...related.map(() => 'refused'),
    ]);
  } finally {
    setModes(0o700);
    removeTempDirectory(root);
  }
});
