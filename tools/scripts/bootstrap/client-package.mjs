// Builds the `@kvorum/client` workspace: ES modules in client/dist and CommonJS modules in client/dist/cjs,
// each with type declarations.
import { execFile } from 'node:child_process';
import { cpSync, existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';

/** Returns whether the package is missing or older than its manifest. */
export function clientPackageIsStale(root) {
  const built = path.join(root, 'dist/client/package.json');
  if (!existsSync(built) || !existsSync(path.join(root, 'client/dist'))) return true;
  return statSync(path.join(root, 'client/package.json')).ctimeMs > statSync(built).ctimeMs;
}

/**
 * Builds the package, and copies it to dist/client so that both directories can be installed.
 *
 * @throws Error with the compiler's messages if the sources cannot be compiled.
 */
export async function buildClientPackage(root) {
  const workspace = path.join(root, 'client');
  const output = path.join(workspace, 'dist');
  const copy = path.join(root, 'dist/client');
  for (const name of [output, path.join(copy, 'dist'), path.join(copy, 'package.json')]) {
    rmSync(name, { recursive: true, force: true });
  }
  await Promise.all([
    emitDeclarations(workspace),
    emitModules(workspace, 'esm', 'dist'),
    emitModules(workspace, 'cjs', 'dist/cjs'),
  ]);
  for (const name of readdirSync(output, { recursive: true }).filter((file) => file.endsWith('.d.ts'))) {
    cpSync(path.join(output, name), path.join(output, 'cjs', name));
  }
  writeFileSync(path.join(output, 'cjs/package.json'), '{ "type": "commonjs", "sideEffects": false }\n');
  cpSync(path.join(root, 'LICENSE'), path.join(workspace, 'LICENSE'));
  // The manifest is copied last: its presence marks a complete build.
  for (const name of ['dist', 'package.json']) {
    cpSync(path.join(workspace, name), path.join(copy, name), { recursive: true });
  }
}

async function emitModules(workspace, format, outdir) {
  const { build } = await import('esbuild');
  await build({
    absWorkingDir: workspace,
    entryPoints: ['src/**/*.ts'],
    outdir,
    outbase: 'src',
    format,
    target: 'es2023',
    sourcemap: true,
    logLevel: 'silent',
  });
}

async function emitDeclarations(workspace) {
  const compiler = createRequire(import.meta.url).resolve('typescript/bin/tsc');
  const options = [
    '--project',
    workspace,
    '--noCheck',
    '--composite',
    'false',
    '--tsBuildInfoFile',
    'null',
    '--outDir',
    'dist',
  ];
  try {
    await promisify(execFile)(process.execPath, [compiler, ...options], { cwd: workspace });
  } catch (error) {
    throw new Error(`cannot generate the client's type declarations\n${error.stdout}`, { cause: error });
  }
}
