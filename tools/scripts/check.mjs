// Static checks: types of the source, lint, formatting, unused code, import cycles, documentation and generated files.
//   npm run check               runs all checks
//   npm run check -- types      runs only the named checks
//   npm run check -- --fix      also applies the fixes of ESLint and Prettier
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { checkDocuments } from './lint/documents.mjs';
import { checkStyle } from './lint/style.mjs';

const root = path.resolve(import.meta.dirname, '../..');
const { values, positionals } = parseArgs({ options: { fix: { type: 'boolean' } }, allowPositionals: true });
// ESLint's cache can hide a finding that a change causes in another file. CI has no cache, and reports it.
const cache = (tool) => ['--cache', '--cache-location', `node_modules/.cache/${tool}`];
const lintOptions = ['--max-warnings', '0', ...cache('eslint'), ...(values.fix ? ['--fix'] : [])];
const formatOptions = [values.fix ? '--write' : '--check', '--log-level', 'warn', '--cache'];

const checks = {
  types: () => run('node_modules/@typescript/native/bin/tsc', '--build'),
  lint: () => run('node_modules/eslint/bin/eslint.js', '.', ...lintOptions),
  format: () => run('node_modules/prettier/bin/prettier.cjs', '.', ...formatOptions),
  unused: () => run('node_modules/knip/bin/knip.js', '--no-progress', ...cache('knip')),
  cycles: () => run('node_modules/knip/bin/knip.js', '--no-progress', '--cycles', ...cache('knip')),
  style: () => report(checkStyle(root)),
  documents: () => report(checkDocuments(root)),
  generated: () => run('tools/scripts/generate.mjs', '--check'),
};

const unknown = positionals.find((name) => !Object.hasOwn(checks, name));
if (unknown !== undefined) {
  console.error(`Unknown check "${unknown}". Available checks: ${Object.keys(checks).join(', ')}`);
  process.exit(2);
}
const names = positionals.length > 0 ? positionals : Object.keys(checks);
// ESLint takes as long as all other checks together, so it runs concurrently with them unless files are being fixed.
const concurrent = values.fix ? [] : names.filter((name) => name === 'lint');
await Promise.all([runChecks(concurrent), runChecks(names.filter((name) => !concurrent.includes(name)))]);

async function runChecks(selected) {
  for (const name of selected) {
    const startedAt = Date.now();
    const passed = await checks[name]();
    console.log(`${name}: ${passed ? 'ok' : 'FAILED'} in ${Math.round((Date.now() - startedAt) / 1_000)} s`);
    if (!passed) process.exitCode = 1;
  }
}

async function run(program, ...options) {
  const child = spawn(process.execPath, [program, ...options], { cwd: root, stdio: 'inherit' });
  const [code] = await once(child, 'exit');
  return code === 0;
}

function report(faults) {
  for (const fault of faults) console.error(fault);
  return faults.length === 0;
}
