/** Entry point of `npm run bench`. Each scenario is a subcommand. See README.md. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Harness } from './harness/harness.js';
import { integer, text, type OptionSpec, type OptionValues, type Scenario } from './harness/scenario.js';
import { describeHost, hostWarnings } from './report/host.js';
import { publish, type Results } from './report/publish.js';
import { renderCharts } from './report/svg.js';
import { formatTables, hasMissedTarget } from './report/table.js';
import { backup } from './scenarios/backup.js';
import { bulkLoad } from './scenarios/bulk-load.js';
import { compare } from './scenarios/compare.js';
import { cpu } from './scenarios/cpu.js';
import { faults } from './scenarios/faults.js';
import { idempotency } from './scenarios/idempotency.js';
import { misbehavingClients } from './scenarios/misbehaving-clients.js';
import { profile } from './scenarios/profile.js';
import { claims, outbox } from './scenarios/queues.js';
import { rebuild } from './scenarios/rebuild.js';
import { routePauses } from './scenarios/route-pauses.js';
import { scalability } from './scenarios/scalability.js';
import { scan } from './scenarios/scan.js';
import { sustained } from './scenarios/sustained.js';
import { throughput } from './scenarios/throughput.js';
import { massExpiry } from './scenarios/mass-expiry.js';
import { distDirectory } from './systems/build.js';

const scenarios: Scenario[] = [
  compare,
  cpu,
  throughput,
  idempotency,
  sustained,
  bulkLoad,
  massExpiry,
  rebuild,
  scalability,
  scan,
  claims,
  outbox,
  backup,
  misbehavingClients,
  routePauses,
  faults,
  profile,
];

const commonOptions = {
  port: integer('first of the 40 ports that the servers may use', 17_400),
  json: text('save the results to this file instead of dist/.results/SCENARIO.json'),
  svg: text('write the charts to this file'),
};

/** Runs a scenario and writes its report. Exits with code 1 if a target was missed. */
async function run(scenario: Scenario, options: OptionValues<typeof commonOptions>): Promise<void> {
  const host = [describeHost(), ...hostWarnings()].join('\n');
  console.log(host);
  const harness = new Harness(options.port, console.log);
  process.once('exit', () => harness.removeDirectory());
  const report = await scenario.run(options, harness).finally(() => harness.close());
  report.tables.push(harness.evictionTable());
  const tables = [report.summary ?? [], formatTables(report.tables)].flat().join('\n\n');
  const svg = report.charts === undefined ? null : renderCharts(report.charts);
  console.log(`\n${tables}`);
  const file = options.json || path.join(distDirectory, '.results', `${scenario.name}.json`);
  const results: Results = { scenario: scenario.name, host, ...report };
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ ...results, options }, null, 1)}\n`);
  console.log(`\nThe results are saved in ${file}.`);
  if (options.svg !== '' && svg !== null) writeFileSync(options.svg, svg);
  if (options.svg !== '' && svg === null) console.log(`warning: ${scenario.name} has no charts to write`);
  process.exit(hasMissedTarget(report.tables) ? 1 : 0);
}

function toCommanderOption(name: string, { help, defaultText, parse }: OptionSpec<unknown>): Option {
  const flag = `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  if (defaultText === null) return new Option(flag, help).default(false);
  return new Option(`${flag} <value>`, help)
    .default(parse(defaultText), defaultText || 'none')
    .argParser((value) => {
      try {
        return parse(value);
      } catch (error) {
        throw new InvalidArgumentError((error as Error).message);
      }
    });
}

const program = new Command('npm run bench --')
  .description('Benchmarks a cluster of real processes on this host.')
  .showHelpAfterError();
for (const scenario of scenarios) {
  const command = program
    .command(scenario.name, { isDefault: scenario === compare })
    .description(scenario.summary);
  for (const [name, spec] of Object.entries({ ...scenario.options, ...commonOptions }))
    command.addOption(toCommanderOption(name, spec));
  command.action((options: OptionValues<typeof commonOptions>) => run(scenario, options));
}
program
  .command('publish <files...>')
  .description('regenerate the tables and charts of the documentation from saved results')
  .action((files: string[]) => {
    for (const file of files)
      publish(JSON.parse(readFileSync(file, 'utf8')) as Results, path.dirname(distDirectory));
  });
// Exit through `process.exit`, so that the exit handlers kill the servers and remove their data.
process.once('SIGINT', () => process.exit(130));
process.once('SIGTERM', () => process.exit(143));
await program.parseAsync().catch((error: unknown) => {
  console.error(`error: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(1);
});
