// Locates, and patches if necessary, the Node.js headers used to compile the native SQLite binding.
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const wrapFile = path.join('include', 'node', 'node_object_wrap.h');
const hookCall = /^ +(Add|Remove)CleanupHook\(\);\n/gm;

/** Returns the prefix under which the headers of the running Node.js version are installed, or undefined. */
export function headersPrefix() {
  const prefix = path.resolve(path.dirname(process.execPath), '..');
  const file = path.join(prefix, 'include', 'node', 'node_version.h');
  if (!existsSync(file)) return undefined;
  const text = readFileSync(file, 'utf8');
  const part = (name) => new RegExp(`#define NODE_${name}_VERSION (\\d+)`).exec(text)?.[1];
  const version = [part('MAJOR'), part('MINOR'), part('PATCH')].join('.');
  return version === process.versions.node ? prefix : undefined;
}

/**
 * Calls `compile` with the header prefix to use, or undefined to let node-gyp download the headers.
 *
 * Since Node.js 24.19, `ObjectWrap` registers a cleanup hook with the environment and removes it in its
 * destructor. The garbage collector can run that destructor without an environment, which aborts the process.
 * The SQLite binding does not need the hook, so it is compiled against a copy of the headers without those
 * two calls.
 */
export async function withCompatibleHeaders(prefix, compile) {
  const file = prefix === undefined ? undefined : path.join(prefix, wrapFile);
  const text = file !== undefined && existsSync(file) ? readFileSync(file, 'utf8') : '';
  const patched = text.replaceAll(hookCall, '');
  if (patched === text) return compile(prefix);
  const copy = mkdtempSync(path.join(tmpdir(), 'kvorum-headers-'));
  try {
    const headers = path.join('include', 'node');
    cpSync(path.join(prefix, headers), path.join(copy, headers), { recursive: true });
    writeFileSync(path.join(copy, wrapFile), patched);
    return await compile(copy);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
