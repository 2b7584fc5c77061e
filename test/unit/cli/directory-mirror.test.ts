/** Tests the directory that `kvorum watch --sync-dir` keeps in sync, on a real file system. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import * as fc from 'fast-check';
import { UsageError } from '../../../cli/exit-codes.js';
import { DirectoryMirror } from '../../../cli/directory-mirror.js';

const root = mkdtempSync(path.join(tmpdir(), 'kvorum-into-'));
beforeAll(() => void jest.spyOn(process.stderr, 'write').mockReturnValue(true));
afterAll(() => {
  jest.restoreAllMocks();
  rmSync(root, { recursive: true });
});

function filesIn(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = names.filter(
    (name) => !name.startsWith('.') && statSync(path.join(directory, name)).isFile(),
  );
  return Object.fromEntries(files.map((name) => [name, readFileSync(path.join(directory, name), 'utf8')]));
}

const step = fc.record({
  name: fc.constantFrom('a', 'a/b', 'a/b/c', 'a/d', 'e'),
  type: fc.constantFrom('put', 'put', 'delete'),
  // Whether the change arrives as an event, or is only seen in a later listing.
  delivery: fc.constantFrom('event', 'event', 'event', 'missed', 'reset', 'restart'),
});

it('a synced directory matches the stored keys after any sequence of changes, resets and restarts', async () => {
  const property = fc.property(fc.array(step, { maxLength: 12, size: 'max' }), async (steps) => {
    const directory = mkdtempSync(path.join(root, 'run-'));
    const store = new Map<string, string>();
    let dir = await DirectoryMirror.open(directory, 'cfg/');
    const put = (name: string) =>
      dir.apply({
        type: 'put',
        key: `cfg/${name}`,
        value: Buffer.from(store.get(name) ?? ''),
        version: '',
      });
    let needsListing = true;
    for (const [index, { name, type, delivery }] of steps.entries()) {
      if (type === 'put') store.set(name, String(index));
      else store.delete(name);
      needsListing ||= delivery !== 'event';
      if (delivery === 'missed') continue;
      if (needsListing) {
        if (delivery === 'restart') dir = await DirectoryMirror.open(directory, 'cfg/');
        else await dir.apply({ type: 'reset' });
        for (const listed of [...store.keys()].sort()) await put(listed);
        await dir.apply({ type: 'synced' });
        needsListing = false;
      } else if (type === 'put') await put(name);
      else await dir.apply({ type: 'delete', key: `cfg/${name}`, version: '', expired: false });
      const isFile = (key: string) => ![...store.keys()].some((other) => other.startsWith(`${key}/`));
      expect(filesIn(directory)).toEqual(Object.fromEntries([...store].filter(([key]) => isFile(key))));
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

it('syncing to a directory rejects a key prefix that does not end with a separator', async () => {
  await expect(DirectoryMirror.open(path.join(root, 'unused'), 'cfg')).rejects.toThrow(UsageError);
});
