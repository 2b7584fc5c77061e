// Style checks that ESLint and Prettier do not cover: file names, header comments, leftover markers and
// skipped tests.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { repositoryFiles } from './repository-files.mjs';

const kebabCase = /^[a-z0-9]+(-[a-z0-9]+)*(\.(test|slow|exclusive|config|d))*\.(tsx?|mjs)$/;
const vagueNames = new Set(['utils', 'util', 'helpers', 'helper', 'manager', 'common', 'misc', 'lib']);
const leftover = /\b(?:TODO|FIXME|XXX)\b|@ts-ignore|@ts-nocheck|eslint-disable|prettier-ignore/;
/** The only file that may skip tests. It skips those that require a tool that is not installed. */
const maySkip = 'test/support/conditional-tests.ts';
const skippedTest = /\b(?:it|test|describe)\.(?:only|skip|todo|failing)\b|\bx(?:it|describe)\(/;

/** Returns one message per style violation in the sources under `root`. */
export function checkStyle(root) {
  return sourceFiles(root).flatMap((file) =>
    checkFileStyle(file, readFileSync(path.join(root, file), 'utf8')),
  );
}

function sourceFiles(root) {
  return repositoryFiles(root)
    .filter((file) => /\.(tsx?|mjs)$/.test(file))
    .filter((file) => file !== 'tools/scripts/lint/style.mjs');
}

/** Returns the style violations in one file. Exported for testing. */
export function checkFileStyle(file, text) {
  const problems = [];
  const report = (line, problem) => problems.push(`${file}:${line}: ${problem}`);
  if (!kebabCase.test(path.basename(file))) report(1, 'file names must be kebab-case');
  for (const part of file.replace(/\..*$/, '').split(/[/-]/)) {
    if (vagueNames.has(part)) report(1, `'${part}' is too vague: name the file after its contents`);
  }
  // Test files need no header, because their titles describe them.
  if (!file.endsWith('.test.ts') && !/^(#!.*\n)?(\/\*\*|\/\/|\/\*)/.test(text))
    report(1, 'missing header comment');
  text.split('\n').forEach((line, index) => {
    if (leftover.test(line)) report(index + 1, 'leftover marker or suppressed check');
    if (skippedTest.test(line) && file !== maySkip) report(index + 1, 'skipped or focused test');
  });
  return problems;
}
