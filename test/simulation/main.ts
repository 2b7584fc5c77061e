/**
 * Command-line entry point of the simulation. `--seeds N` runs a batch of seeds, `--seed S` replays one,
 * `--fault-profiles` runs the targeted fault profiles, and `--mutations` applies each mutation in turn and
 * reports the seed that detects it.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { runJob, workloads, type SeedJob } from './batch.js';
import { coverageSeedsMin, expectedCoverage } from './coverage.js';
import { findMutations, mutationName, type Mutation } from './mutations.js';
import { failuresShownMax, runJobs } from './progress.js';
import { distinctFaultProfiles } from './fault-profiles.js';
import {
  disablesEverywhere,
  recordSeed,
  searchMutations,
  searchSeedsMax,
  skipReason,
  type SearchOutcome,
} from './mutation-search.js';

interface Options {
  seeds?: number;
  from: number;
  seed?: number;
  workload?: SeedJob['workload'];
  trace: boolean;
  faultProfiles: boolean;
  mutations: boolean;
  everywhere: boolean;
  recordSeeds: boolean;
  rule?: string;
  mutate: boolean;
  workers: number;
  keepGoing: boolean;
}

function parseCount(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0)
    throw new InvalidArgumentError('Expected a non-negative integer.');
  return value;
}

/** Returns the mutations whose name contains `text`. */
function mutationsNamed(text: string): Mutation[] {
  const mutations = findMutations();
  const found = mutations.filter((mutation) => mutationName(mutation).includes(text));
  if (found.length > 0) return found;
  const rules = new Set(mutations.map(({ rule }) => rule));
  return program.error(`No mutation matches '${text}'. Known rules: ${[...rules].join(', ')}`);
}

async function replay(seed: number, options: Options): Promise<boolean> {
  const [mutation = null] = options.rule === undefined ? [] : mutationsNamed(options.rule);
  const trace = options.trace ? (line: string) => console.log(line) : undefined;
  const result = await runJob(
    { seed, mutation, isApplied: options.mutate, workload: options.workload },
    trace,
  );
  console.log(`seed ${seed}: ${result.events} events, ${result.calls} calls, event hash ${result.digest}`);
  if (result.failure !== null) console.log(`FAILED ${result.failure.found}: ${result.failure.reason}`);
  return result.failure === null;
}

/** Runs seeds with their own random profiles, which may inject any fault that the cluster must tolerate. */
async function runMany(options: Options): Promise<boolean> {
  const { from, seeds = 200, workload } = options;
  const jobs = Array.from({ length: seeds }, (_, index) => ({
    seed: from + index,
    mutation: null,
    isApplied: false,
    workload,
  }));
  const { passed, failed, coverage } = await runJobs(jobs, options);
  const expected = expectedCoverage(workload);
  const missing = seeds >= coverageSeedsMin ? coverage.missing(expected) : [];
  console.log(`Coverage:\n${coverage.table(expected)}`);
  if (missing.length > 0) console.log(`FAILED coverage: never occurred: ${missing.join(', ')}`);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 && missing.length === 0;
}

/** Runs the fault profiles that expose mutations. Without a mutation, they must pass. */
async function runFaultProfiles(options: Options): Promise<boolean> {
  const { from, seeds = 3 } = options;
  const jobs = distinctFaultProfiles().flatMap((rule) =>
    Array.from({ length: seeds }, (_, index) => ({
      seed: from + index,
      mutation: findMutations().find((mutation) => mutation.rule === rule) ?? null,
      isApplied: false,
    })),
  );
  const { passed, failed } = await runJobs(jobs, options);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0;
}

function describeOutcome({ mutation, detection }: SearchOutcome): string {
  if (detection === null)
    return ` none  ${disablesEverywhere(mutation) ? 'not detected' : 'masked by other call sites'}`;
  const [firstLine = ''] = detection.reason.split('\n');
  return `${String(detection.seed).padStart(5)}  ${detection.found}: ${firstLine.slice(0, 110)}`;
}

/** Returns why the search for a mutation counts as failed, or null if it passed. */
function searchFailure({ mutation, detection, controlFailures }: SearchOutcome): string | null {
  if (controlFailures.length > 0) return `seeds ${controlFailures.join(', ')} also fail without the mutation`;
  return detection === null && disablesEverywhere(mutation) ? 'no seed detected it' : null;
}

async function runMutations(options: Options): Promise<boolean> {
  const { rule = '', everywhere, workers, seeds = searchSeedsMax } = options;
  const selected = mutationsNamed(rule).filter((mutation) => !everywhere || disablesEverywhere(mutation));
  const searched = selected.filter((mutation) => skipReason(mutation) === null || selected.length === 1);
  const width = Math.max(...selected.map((mutation) => mutationName(mutation).length));
  const printRow = (name: string, text: string) => console.log(`${name.padEnd(width)}  ${text}`);
  printRow('mutation', ' seed  detected by');
  const outcomes = await searchMutations(searched, workers, seeds, (outcome) => {
    printRow(mutationName(outcome.mutation), describeOutcome(outcome));
    if (options.recordSeeds) recordSeed(outcome);
  });
  for (const mutation of selected) {
    const reason = skipReason(mutation);
    if (reason !== null) printRow(mutationName(mutation), `    -  ${reason}`);
  }
  const failures = outcomes.flatMap((outcome) => {
    const failure = searchFailure(outcome);
    return failure === null ? [] : [`FAILED mutation ${mutationName(outcome.mutation)}: ${failure}`];
  });
  for (const line of failures) console.log(line);
  console.log(`${outcomes.length - failures.length} passed, ${failures.length} failed`);
  return failures.length === 0;
}

const program = new Command('simulate')
  .description(
    'Runs a deterministic simulation of a cluster, with simulated clocks, network, disks and faults.',
  )
  .option(
    '--seeds <count>',
    `number of seeds (default: 200, 3 per fault profile, or at most ${searchSeedsMax} per mutation)`,
    parseCount,
  )
  .option('--from <seed>', 'first seed to run', parseCount, 1)
  .option('--seed <seed>', 'replay one seed and print its event hash', parseCount)
  .addOption(
    new Option('--workload <name>', 'run only this workload, in shorter seeds').choices(
      Object.keys(workloads),
    ),
  )
  .option('--trace', 'with --seed: print a trace of the events', false)
  .option('--fault-profiles', 'run the fault profile of each mutation with all safety rules enabled', false)
  .option('--mutations', 'disable each safety rule in turn and search for a seed that detects it', false)
  .option('--everywhere', 'with --mutations: skip those that disable only one of several call sites', false)
  .option('--record-seeds', 'with --mutations: save the detecting seeds, which later runs try first', false)
  .option('--rule <text>', 'select the mutations whose name contains this text; --seed uses the first')
  .option('--no-mutate', 'with --seed and --rule: use the fault profile but keep the rule enabled')
  .option('--workers <count>', 'number of threads', parseCount, 1)
  .option('--keep-going', `continue after ${failuresShownMax} failures`, false);

program.parse();
const options = program.opts<Options>();
let passed: boolean;
if (options.seed !== undefined) passed = await replay(options.seed, options);
else if (options.faultProfiles) passed = await runFaultProfiles(options);
else if (options.mutations) passed = await runMutations(options);
else passed = await runMany(options);
process.exitCode = passed ? 0 : 1;
