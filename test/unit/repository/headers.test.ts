/** Tests the workaround for Node.js headers that would make the compiled SQLite binding abort. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { loadScript } from '../../support/scripts.js';

interface Headers {
  withCompatibleHeaders: <T>(
    prefix: string | undefined,
    compile: (prefix: string | undefined) => T | Promise<T>,
  ) => Promise<T>;
}

const { withCompatibleHeaders } = loadScript('bootstrap/headers.mjs') as Headers;
const wrapFile = path.join('include', 'node', 'node_object_wrap.h');
const before = 'class ObjectWrap {\n  ObjectWrap() {\n    refs_ = 0;\n  }\n  void Wrap() {}\n};\n';
const since = before.replace('    refs_ = 0;\n', '    refs_ = 0;\n    AddCleanupHook();\n');

describe('the Node.js headers for compiling the native binding', () => {
  let prefix: string;
  beforeEach(() => {
    prefix = mkdtempSync(path.join(tmpdir(), 'kvorum-prefix-'));
    mkdirSync(path.dirname(path.join(prefix, wrapFile)), { recursive: true });
  });
  afterEach(() => rmSync(prefix, { recursive: true }));

  it('are used unchanged if they are absent or need no patch', async () => {
    writeFileSync(path.join(prefix, wrapFile), before);
    expect(await withCompatibleHeaders(prefix, (used) => used)).toBe(prefix);
    expect(await withCompatibleHeaders(undefined, (used) => used)).toBeUndefined();
  });

  it('are patched in a temporary copy if they are incompatible, leaving the originals unchanged', async () => {
    writeFileSync(path.join(prefix, wrapFile), since);
    const used = await withCompatibleHeaders(prefix, (copy) => {
      expect(readFileSync(path.join(copy ?? '', wrapFile), 'utf8')).toBe(before);
      return copy ?? '';
    });
    expect(used).not.toBe(prefix);
    expect(existsSync(used)).toBe(false);
    expect(readFileSync(path.join(prefix, wrapFile), 'utf8')).toBe(since);
  });
});
