// Builds the `@kvorum/client` workspace: ES modules in client/dist and CommonJS modules in client/dist/cjs,
// each with type declarations.
import { execFile } from 'node:child_process';
import { cpSync, existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

/** Returns whether the package is missing or older than its manifest. */
export function clientPackageIsStale(root) {
  const built = path.join(root, 'client/dist/cjs/package.json');
  if (!existsSync(built)) return true;
  return statSync(path.join(root, 'client/package.json')).ctimeMs > statSync(built).ctimeMs;
}

/**
 * Builds the package.
 *
 * @throws Error with the compiler's messages if the sources cannot be compiled.
 */
export async function buildClientPackage(root) {
  const workspace = path.join(root, 'client');
  const output = path.join(workspace, 'dist');
  rmSync(output, { recursive: true, force: true });
  await Promise.all([
    emitDeclarations(workspace),
    emitModules(workspace, 'esm', 'dist'),
    emitModules(workspace, 'cjs', 'dist/cjs'),
  ]);
  for (const name of readdirSync(output, { recursive: true }).filter((file) => file.endsWith('.d.ts'))) {
    cpSync(path.join(output, name), path.join(output, 'cjs', name));
  }
  cpSync(path.join(root, 'LICENSE'), path.join(workspace, 'LICENSE'));
  // This file is written last: its presence marks a complete build.
  writeFileSync(path.join(output, 'cjs/package.json'), '{ "type": "commonjs", "sideEffects": false }\n');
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
  const compiler = path.join(import.meta.dirname, '../../../node_modules/@typescript/native/bin/tsc');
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
