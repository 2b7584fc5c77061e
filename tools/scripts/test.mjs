// Runs tests and prints the totals in the last line, as "N passed, N failed".
//   npm test                         the default level: unit and integration tests, a failover on real processes,
//                                    and simulation seeds
//   npm test -- --level gate,full    the test files of these levels: default, gate, full or nightly
//   npm test -- ring storage         the test files of any level whose path contains one of the words
//   npm test -- --cluster ...        scenarios on a Kubernetes cluster; see --cluster --help
import { spawn } from 'node:child_process';
import { existsSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { whatIsMissing } from '../../dist/test/support/optional-dependencies.js';
import { findTests, levels } from './test/levels.mjs';

const defaultSeeds = 4;
const firstSeed = Number(process.env.KVORUM_TEST_SEED ?? 1);
/** Each simulation thread has its own heap, so their number is limited. */
const simulationThreads = Math.min(availableParallelism(), 4);
const maxListedFailures = 30;

if (process.argv[2] === '--cluster') {
  process.argv.splice(2, 1);
  await import('../../dist/test/cluster/main.js');
} else {
  await runSteps(selectSteps());
}

/** Returns the steps by title. A step resolves to its counts and the names of its failures. */
function selectSteps() {
  try {
    const { values, positionals } = parseArgs({
      options: { level: { type: 'string' }, shard: { type: 'string', default: '1/1' } },
      allowPositionals: true,
    });
    const wanted = values.level?.split(',') ?? (positionals.length > 0 ? levels : ['default']);
    const tests = selectShard(selectTests(wanted, positionals), values.shard);
    if (positionals.length === 0 && wanted.some((level) => level !== 'default'))
      for (const program of whatIsMissing()) console.log(`Skipping the tests that require ${program}`);
    const { true: exclusive, false: concurrent } = Object.groupBy(tests, ({ isExclusive }) => isExclusive);
    const simulates = positionals.length === 0 && wanted.includes('default');
    return {
      ...(concurrent && { tests: () => jest(concurrent) }),
      ...(exclusive && { 'exclusive tests': () => jest(exclusive, '--runInBand') }),
      ...(simulates && { 'simulation seeds': () => simulate('--from', firstSeed, '--seeds', defaultSeeds) }),
    };
  } catch (error) {
    console.error(
      `${error.message}\nUsage: npm test -- [--level ${levels.join(',')}] [--shard 1/2] [WORD...] | --cluster`,
    );
    return process.exit(2);
  }
}

/** Returns the tests of the `wanted` levels. If there are `words`, a test's path must contain one of them. */
function selectTests(wanted, words) {
  const unknown = wanted.find((level) => !levels.includes(level));
  if (unknown !== undefined) throw new Error(`Unknown level '${unknown}'`);
  const tests = findTests('.').filter(({ level }) => wanted.includes(level));
  const unmatched = words.find((word) => !tests.some(({ file }) => file.includes(word)));
  if (unmatched !== undefined) throw new Error(`No test file matches '${unmatched}'`);
  return tests.filter(({ file }) => words.length === 0 || words.some((word) => file.includes(word)));
}

/** Returns a part of the tests. The shard `2/3` consists of every third test, starting with the second. */
function selectShard(tests, shard) {
  const [number, count] = /^(\d+)\/(\d+)$/.exec(shard)?.slice(1).map(Number) ?? [];
  if (!(number >= 1 && number <= Math.min(count, tests.length)))
    throw new Error(`There is no shard '${shard}'`);
  return tests.filter((_, index) => index % count === number - 1);
}

async function runSteps(steps) {
  const results = [];
  for (const [title, step] of Object.entries(steps)) {
    console.log(`\nRunning ${title}`);
    const startedAt = Date.now();
    results.push({ title, ...(await step()), seconds: Math.round((Date.now() - startedAt) / 1_000) });
  }
  const failures = results.flatMap((result) => result.failures).slice(0, maxListedFailures);
  if (failures.length > 0) console.log(`\nFailures\n${failures.join('\n')}`);
  console.log();
  for (const result of results)
    console.log(`${result.title}: ${formatCounts(result)} in ${result.seconds} s`);
  const sum = (field) => results.reduce((total, result) => total + result[field], 0);
  const total = { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') };
  console.log(formatCounts(total));
  process.exitCode = total.failed === 0 && total.passed > 0 ? 0 : 1;
}

function formatCounts({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

async function jest(tests, ...options) {
  using directory = mkdtempDisposableSync(path.join(tmpdir(), 'kvorum-jest-'));
  const file = path.join(directory.path, 'report.json');
  const { code } = await runNode([
    'node_modules/jest/bin/jest.js',
    ...[...options, '--forceExit', '--json', `--outputFile=${file}`],
    '--reporters=./tools/scripts/test/jest-reporter.mjs',
    ...['--runTestsByPath', ...tests.map((test) => test.file)],
  ]);
  const report = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
  if (report === undefined) return crashed('jest', code);
  for (const { name, assertionResults } of report.testResults) {
    if (assertionResults.some(({ status }) => status === 'pending'))
      console.log(`Skipping tests in ${path.relative('.', name)}`);
  }
  const failed = report.numFailedTests + report.numRuntimeErrorTestSuites;
  return {
    passed: report.numPassedTests,
    failed: code === 0 ? failed : Math.max(failed, 1),
    skipped: report.numPendingTests,
    failures: report.testResults
      .filter(({ status }) => status === 'failed')
      .map(({ name }) => `FAILED ${path.relative('.', name)}`),
  };
}

async function simulate(...options) {
  const program = 'dist/test/simulation/main.js';
  const { code, output } = await runNode([program, ...options, '--workers', simulationThreads].map(String));
  const counts = [...output.matchAll(/^(\d+) passed, (\d+) failed/gm)].at(-1);
  if (counts === undefined) return crashed('the simulation', code);
  return {
    passed: Number(counts[1]),
    failed: Math.max(Number(counts[2]), code === 0 ? 0 : 1),
    skipped: 0,
    failures: output.match(/^(?:seed \d+ )?FAILED .*$/gm) ?? [],
  };
}

function crashed(program, code) {
  return { passed: 0, failed: 1, skipped: 0, failures: [`FAILED ${program} exited with code ${code}`] };
}

/** Runs Node.js, forwards its standard output, and resolves to that output and the exit code. */
function runNode(nodeArguments) {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, nodeArguments, { stdio: ['inherit', 'pipe', 'inherit'] });
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (chunk) => {
      process.stdout.write(chunk);
      output += chunk;
    });
    child.on('error', reject);
    child.on('close', (code) => resolve({ code: code ?? 1, output }));
  });
}
