/**
 * Entry point of the Kubernetes tests: npm test -- --cluster [options] [scenario …]
 *
 * Installs the chart into the cluster in KUBECONFIG, injects faults under load, checks the client histories,
 * and prints a table of results. The last line is "N passed, N failed".
 */
import { parseArgs } from 'node:util';
import { canInjectFault, faultDescriptions, run } from './commands.js';
import { Kubernetes } from './kubernetes.js';
import { scenarios, type Scenario } from './scenarios/catalog.js';
import { recordScenario } from './scenarios/installation.js';
import { withOperatorsKilled } from './scenarios/operator-loss.js';
import { checkPlacement } from './placement-check.js';
import { formatResultsTable } from './results-table.js';
import { Trial } from './trial.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    image: { type: 'string', default: process.env.KVORUM_IMAGE ?? 'kvorum:dev' },
    'next-image': { type: 'string', default: process.env.KVORUM_NEXT_IMAGE ?? '' },
    namespace: { type: 'string', default: 'kvorum-test' },
    release: { type: 'string', default: 'kv' },
    set: { type: 'string', multiple: true, default: [] },
    fields: { type: 'string', default: '' },
    'kill-operator': { type: 'boolean', default: false },
    histories: { type: 'string', default: '' },
    'misbehaving-minutes': { type: 'string', default: '1' },
    'soak-minutes': { type: 'string', default: '60' },
    keys: { type: 'string', default: process.env.KVORUM_TEST_KEYS ?? '20000' },
    'log-every': { type: 'string', default: process.env.KVORUM_TEST_LOG_EVERY ?? '15' },
    'backup-target': { type: 'string', default: process.env.KVORUM_TEST_BACKUP_TARGET ?? '' },
    keep: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

const log = (line: string) => void process.stdout.write(`${line}\n`);
process.exitCode = options.help ? help() : await main();

function help(): number {
  log(`npm test -- --cluster [options] [scenario …]

  --image NAME:TAG        image under test, available on every node (KVORUM_IMAGE, default kvorum:dev)
  --next-image NAME:TAG   image to upgrade to (KVORUM_NEXT_IMAGE); upgrades are skipped without it
  --namespace NAME        namespace to create for the run and delete afterward (default kvorum-test)
  --release NAME          Helm release name (default kv)
  --set KEY=VALUE         additional chart value, as for helm
  --fields NAME,NAME      rows of test/cluster/spec-changes.ts to test in spec-changes (default all)
  --kill-operator         kill operators at random times during the scenarios that support it
  --histories DIRECTORY   save all client calls there, one file per scenario
  --misbehaving-minutes N minimum duration of the misbehaving-clients scenario (default 1)
  --soak-minutes N        duration of the soak scenario, which runs only if named (default 60)
  --keys N                keys to write before disaster-recovery (KVORUM_TEST_KEYS, default 20000)
  --log-every SECONDS     log archive interval in disaster-recovery (KVORUM_TEST_LOG_EVERY, default 15)
  --backup-target s3://BUCKET/PREFIX?endpoint=URL
                          backup target in disaster-recovery (KVORUM_TEST_BACKUP_TARGET, default a PVC);
                          credentials are read from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  --keep                  do not uninstall at the end

Scenarios: ${scenarios.map(({ name }) => name).join(', ')}

These variables define commands that inject faults. A scenario is skipped if one that it needs is not set:`);
  for (const [fault, description] of Object.entries(faultDescriptions))
    log(`  KVORUM_${fault.padEnd(12)} ${description}`);
  return 0;
}

async function main(): Promise<number> {
  const unknown = positionals.filter((name) => !scenarios.some((scenario) => scenario.name === name));
  if (unknown.length > 0) {
    log(
      `unknown scenario: ${unknown.join(', ')}; available: ${scenarios.map(({ name }) => name).join(', ')}`,
    );
    return 2;
  }
  const kubernetes = new Kubernetes(options.namespace, options.release);
  const values = options.set.flatMap((value) => ['--set', value]);
  const installation = {
    image: options.image,
    nextImage: options['next-image'],
    chart: 'charts/kvorum',
    values,
    fields: options.fields.split(',').filter((name) => name !== ''),
    histories: options.histories,
    misbehavingMinutes: Number(options['misbehaving-minutes']),
    soakMinutes: Number(options['soak-minutes']),
    disaster: {
      keys: Number(options.keys),
      logEverySeconds: Number(options['log-every']),
      target: options['backup-target'],
    },
  };
  const trial = new Trial(kubernetes, installation, log);
  const leftOut: string[] = [];
  const chosen = scenarios.filter(({ name, isOptional = false }) =>
    positionals.length === 0 ? !isOptional : positionals.includes(name),
  );
  for (const scenario of chosen) {
    const missing = missingFor(scenario);
    if (missing.length > 0) leftOut.push(`${scenario.name} (needs ${missing.join(', ')})`);
    else await runScenario(trial, scenario);
  }
  if (!options.keep) await removeNamespace();
  log(`\n${formatResultsTable(trial.rows)}\n`);
  for (const scenario of leftOut) log(`Skipping the Kubernetes scenario ${scenario}`);
  const failed = trial.rows.filter(({ problems }) => problems.length > 0).length;
  log(
    `${trial.rows.length - failed} passed, ${failed} failed${leftOut.length > 0 ? `, ${leftOut.length} skipped` : ''}`,
  );
  return failed === 0 && trial.rows.length > 0 ? 0 : 1;
}

/** Runs a scenario and checks the placement. An error is recorded, so that the remaining scenarios still run. */
async function runScenario(trial: Trial, scenario: Scenario): Promise<void> {
  try {
    if (options['kill-operator'] && scenario.isRepeated === true)
      await withOperatorsKilled(trial, scenario.run);
    else await scenario.run(trial);
    await checkPlacement(trial.kubernetes);
  } catch (error) {
    await recordScenario(trial, `${scenario.name} (setup or placement)`, '', () => {
      throw error;
    });
  }
}

function missingFor({ name, needs }: Scenario): string[] {
  const missing = needs.filter((fault) => !canInjectFault(fault)).map((fault) => `KVORUM_${fault}`);
  if (
    ['upgrade', 'rollback', 'operators-killed', 'operations-guides'].includes(name) &&
    options['next-image'] === ''
  )
    missing.push('KVORUM_NEXT_IMAGE');
  return missing;
}

async function removeNamespace(): Promise<void> {
  await run('kubectl', [
    'delete',
    'namespace',
    options.namespace,
    '--ignore-not-found',
    '--timeout=120s',
  ]).catch((error: unknown) => log(`failed to delete the namespace: ${String(error)}`));
}
