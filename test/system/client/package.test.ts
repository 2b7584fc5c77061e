/**
 * Tests the published client package: bundle size, absence of dependencies, and version.
 *
 * @level gate
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from '@jest/globals';
import { build } from 'esbuild';

const root = path.resolve(import.meta.dirname, '../../../..');

async function bundled(contents: string): Promise<{ gzipBytes: number; inputs: string[] }> {
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: root },
    absWorkingDir: root,
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    write: false,
    metafile: true,
  });
  const code = outputFiles[0]?.contents ?? new Uint8Array();
  return { gzipBytes: gzipSync(code, { level: 9 }).length, inputs: Object.keys(metafile.inputs) };
}

function versionIn(...file: string[]): unknown {
  return (JSON.parse(readFileSync(path.join(root, ...file), 'utf8')) as { version: unknown }).version;
}

describe('the client package', () => {
  it('bundles to at most 12 KB for get and put, with no third-party code', async () => {
    const { gzipBytes, inputs } = await bundled(`
      import { connect } from '@kvorum/client';
      const kv = connect('http://localhost:7401');
      await kv.put('key', 'value');
      await kv.get('key');
    `);
    expect(gzipBytes).toBeGreaterThan(1_000);
    expect(gzipBytes).toBeLessThanOrEqual(12 * 1024);
    expect(inputs.filter((file) => !file.startsWith('client/') && file !== '<stdin>')).toEqual([]);
  });

  it('bundles to at most 29 KB with all exports', async () => {
    const { gzipBytes } = await bundled(`export * from '@kvorum/client';`);
    expect(gzipBytes).toBeLessThanOrEqual(29 * 1024);
  });

  it('has the same version as the server', () => {
    expect(versionIn('client', 'package.json')).toBe(versionIn('package.json'));
  });
});
