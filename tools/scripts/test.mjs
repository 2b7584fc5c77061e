// Runs a test tier and prints the totals in the last line, as "N passed, N failed".
//   npm test                    unit and integration tests, a smoke test on real processes, simulation seeds
//   npm test -- --system        real processes, CLI, client, disk faults, development tools
//   npm test -- --slow          browser, soak, restore, upgrade and other long tests
//   npm test -- --simulation    2,000 simulation seeds, 2,000 availability seeds, fault profiles, mutations
//   npm test -- --all           all of the above
//   npm test -- ring storage    only the test files whose path contains one of the words
//   npm test -- --cluster ...   scenarios on a Kubernetes cluster; see --cluster --help
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { whatIsMissing } from '../../dist/test/support/optional-dependencies.js';

const defaultSeeds = 10;
const firstSeed = Number(process.env.KVORUM_TEST_SEED ?? 1);
/** Each simulation thread has its own heap, so their number is limited. */
const simulationThreads = Math.min(availableParallelism(), 4);
const maxListedFailures = 30;

/** The steps of each tier, by title. A step resolves to its counts and the names of its failures. */
const tiers = {
  default: {
    'unit, integration and smoke tests': () => jest('--selectProjects', 'unit', 'integration', 'smoke'),
    'simulation seeds': () => simulate('--from', firstSeed, '--seeds', defaultSeeds),
  },
  system: { 'system tests': () => jest('--selectProjects', 'system') },
  slow: {
    'exclusive tests': () => jest('--selectProjects', 'exclusive', '--runInBand'),
    'slow tests': () => jest('--selectProjects', 'slow'),
  },
  simulation: {
    'more simulation seeds': () => simulate('--from', firstSeed + defaultSeeds, '--seeds', 2_000),
    'availability seeds': () => simulate('--workload', 'availability', '--from', firstSeed, '--seeds', 2_000),
    'fault profiles': () => simulate('--from', firstSeed, '--fault-profiles'),
    mutations: () => simulate('--mutations', '--everywhere'),
  },
};

if (process.argv[2] === '--cluster') {
  process.argv.splice(2, 1);
  await import('../../dist/test/cluster/main.js');
} else {
  await runSteps(selectSteps());
}

function selectSteps() {
  const options = Object.fromEntries(
    ['system', 'slow', 'simulation', 'all'].map((name) => [name, { type: 'boolean' }]),
  );
  let parsed;
  try {
    parsed = parseArgs({ options, allowPositionals: true });
  } catch (error) {
    console.error(
      `${error.message}\nUsage: npm test -- [--system] [--slow] [--simulation] [--all] | PATH... | --cluster`,
    );
    process.exit(2);
  }
  const { values, positionals } = parsed;
  // Unlike a pattern, a path that matches no file fails the run.
  if (positionals.length > 0 && positionals.every((word) => /^test\/.*\.test\.ts$/.test(word)))
    return { tests: () => jest('--runTestsByPath', ...positionals) };
  if (positionals.length > 0) return { tests: () => jest(...positionals) };
  const names = Object.keys(values.all ? tiers : values);
  if (names.length === 0) return tiers.default;
  for (const program of whatIsMissing()) console.log(`Skipping the tests that require ${program}`);
  return Object.assign({}, ...names.map((name) => tiers[name]));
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

async function jest(...options) {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-jest-'));
  const file = path.join(directory, 'report.json');
  const program = 'node_modules/jest/bin/jest.js';
  const { code } = await runNode([program, ...options, '--forceExit', '--json', `--outputFile=${file}`]);
  const report = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
  rmSync(directory, { recursive: true });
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
