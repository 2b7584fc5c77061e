/**
 * Command-line entry point of the simulation. `--seeds N` runs a batch of seeds, `--seed S` replays one,
 * `--fault-profiles` runs the targeted fault profiles, and `--planted-bugs` applies each mutation in turn and
 * reports how many seeds were needed to detect it.
 */
import { Command, InvalidArgumentError } from 'commander';
import { runJob } from './batch.js';
import { branches, coverageSeedsMin, faults } from './coverage.js';
import { findPlantedBugs, nameOf } from './planted-bugs.js';
import type { PlantedBug } from './planted-bugs.js';
import { failuresShownMax, runJobs } from './progress.js';
import { distinctFaultProfiles } from './fault-profiles.js';
import { searchPlantedBugs, isWhole, shareOfDay, searchSeedsMax, whyNotSearched } from './bug-search.js';

interface Options {
  seeds?: number;
  from: number;
  seed?: number;
  trace: boolean;
  faultProfiles: boolean;
  plantedBugs: boolean;
  everywhere: boolean;
  share: number;
  rule?: string;
  hold: boolean;
  workers: number;
  keepGoing: boolean;
}

const dayMs = 86_400_000;

function wholeNumber(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0) throw new InvalidArgumentError('not a whole number');
  return value;
}

/** Returns the mutations whose name contains `text`. */
function bugsNamed(text: string): PlantedBug[] {
  const bugs = findPlantedBugs();
  const found = bugs.filter((bug) => nameOf(bug).includes(text));
  if (found.length > 0) return found;
  throw new InvalidArgumentError(`no such planted bug; known: ${bugs.map(nameOf).join(', ')}`);
}

async function replay(seed: number, options: Options): Promise<boolean> {
  const [bug = null] = options.rule === undefined ? [] : bugsNamed(options.rule);
  const trace = options.trace ? (line: string) => console.log(line) : undefined;
  const result = await runJob({ seed, bug, planted: !options.hold }, trace);
  console.log(`seed ${seed}: ${result.events} events, ${result.calls} calls, event hash ${result.digest}`);
  if (result.failure !== null) console.log(`FAILED ${result.failure.found}: ${result.failure.reason}`);
  return result.failure === null;
}

/** Runs seeds with their own random profiles, which may inject any fault that the cluster must tolerate. */
async function runMany(options: Options): Promise<boolean> {
  const { from, seeds = 200 } = options;
  const jobs = Array.from({ length: seeds }, (_, index) => ({
    seed: from + index,
    bug: null,
    planted: false,
  }));
  const { passed, failed, coverage } = await runJobs(jobs, options);
  const expected = [...faults, ...branches];
  const missing = seeds >= coverageSeedsMin ? coverage.missing(expected) : [];
  console.log(`What was hit:\n${coverage.table(expected)}`);
  if (missing.length > 0) console.log(`FAILED coverage: never hit: ${missing.join(', ')}`);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 && missing.length === 0;
}

/** Runs the fault profiles that expose mutations. Without a mutation, they must pass. */
async function runFaultProfiles(options: Options): Promise<boolean> {
  const { from, seeds = 3 } = options;
  const jobs = distinctFaultProfiles().flatMap((rule) =>
    Array.from({ length: seeds }, (_, index) => ({
      seed: from + index,
      bug: { rule, place: null },
      planted: false,
    })),
  );
  const { passed, failed } = await runJobs(jobs, options);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0;
}

async function runPlantedBugs(options: Options): Promise<boolean> {
  const asked = bugsNamed(options.rule ?? '');
  const harmful = asked.filter((bug) => {
    return (whyNotSearched(bug) === null || asked.length === 1) && (!options.everywhere || isWhole(bug));
  });
  const bugs = shareOfDay(harmful, options.share, Math.floor(Date.now() / dayMs));
  const width = Math.max(...bugs.map((bug) => nameOf(bug).length));
  console.log(`${'planted bug'.padEnd(width)}  seeds  found by`);
  const outcomes = await searchPlantedBugs(
    bugs,
    options.workers,
    options.seeds ?? searchSeedsMax,
    (outcome) => {
      const { bug, seedsNeeded, found, reason, innocent } = outcome;
      const [firstLine = ''] = reason.split('\n');
      const seeds = seedsNeeded === null ? 'none' : String(seedsNeeded);
      const isSpare = seedsNeeded === null && !isWhole(bug);
      const note = innocent.length > 0 ? `  (failed with all rules in force: ${innocent.join()})` : '';
      console.log(
        `${nameOf(bug).padEnd(width)}  ${seeds.padStart(5)}  ` +
          (isSpare ? 'other places enforce the same' : `${found}: ${firstLine.slice(0, 110)}${note}`),
      );
    },
  );
  for (const bug of options.share === 1 ? asked : []) {
    const reason = whyNotSearched(bug);
    if (reason !== null) console.log(`${nameOf(bug).padEnd(width)}      -  ${reason}`);
  }
  const found = outcomes.filter(({ seedsNeeded, bug }) => seedsNeeded !== null || !isWhole(bug)).length;
  const clean = outcomes.every(({ innocent }) => innocent.length === 0);
  console.log(`${found} passed, ${outcomes.length - found} failed`);
  return found === outcomes.length && clean;
}

const program = new Command('simulate')
  .description('Runs the whole cluster under simulated clocks, network, disks and faults, from seeds.')
  .option(
    '--seeds <count>',
    'how many seeds to run (200); of each faultProfile (3); at most for each planted bug (2000)',
    wholeNumber,
  )
  .option('--from <seed>', 'the first of them', wholeNumber, 1)
  .option('--seed <seed>', 'replays one seed and prints its event hash', wholeNumber)
  .option('--trace', 'prints what happens in the replay', false)
  .option('--fault-profiles', 'runs the faults that make planted bugs show, with all rules in force', false)
  .option('--planted-bugs', 'plants one bug at a time until a seed notices', false)
  .option('--everywhere', 'with --planted-bugs: no rule broken in one of its places alone', false)
  .option('--share <count>', 'with --planted-bugs: one out of so many, another one each day', wholeNumber, 1)
  .option('--rule <text>', 'only planted bugs whose name contains this; with --seed: the first of them')
  .option('--hold', 'with --seed and --rule: the faults alone, with all rules in force', false)
  .option('--workers <count>', 'threads', wholeNumber, 1)
  .option('--keep-going', `goes on after ${failuresShownMax} failures`, false);

program.parse();
const options = program.opts<Options>();
let fine: boolean;
if (options.seed !== undefined) fine = await replay(options.seed, options);
else if (options.faultProfiles) fine = await runFaultProfiles(options);
else if (options.plantedBugs) fine = await runPlantedBugs(options);
else fine = await runMany(options);
process.exitCode = fine ? 0 : 1;
