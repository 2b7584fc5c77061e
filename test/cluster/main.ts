/**
 * Entry point of the Kubernetes tests: npm test -- --cluster [options] [scenario …]
 *
 * For each scenario, installs the chart in a new namespace of the cluster in KUBECONFIG, injects faults under load,
 * and checks the client histories. Prints a table of results. The last line is "N passed, N failed".
 */
import { parseArgs } from 'node:util';
import { faultDescriptions } from './commands.js';
import { deleteNamespaces, undoFaults } from './isolation.js';
import { Kubernetes } from './kubernetes.js';
import { divideIntoShards, levels, type Scenario } from './scenario.js';
import { scenarios } from './scenarios/catalog.js';
import { install, recordScenario } from './scenarios/installation.js';
import { withOperatorsKilled } from './scenarios/operator-loss.js';
import { checkPlacement } from './placement-check.js';
import { formatResultsTable } from './results-table.js';
import { Trial, type Installation, type Row } from './trial.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    image: { type: 'string', default: process.env.KVORUM_IMAGE ?? 'kvorum:dev' },
    level: { type: 'string', default: 'gate' },
    shard: { type: 'string', default: '1/1' },
    list: { type: 'boolean', default: false },
    'namespace-prefix': { type: 'string', default: 'kvorum-test' },
    release: { type: 'string', default: 'kv' },
    set: { type: 'string', multiple: true, default: [] },
    fields: { type: 'string', default: '' },
    'kill-operator': { type: 'boolean', default: false },
    histories: { type: 'string', default: '' },
    'misbehaving-minutes': { type: 'string', default: '1' },
    'soak-minutes': { type: 'string', default: '30' },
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
  --level LEVEL,LEVEL     scenarios to run if none is named: ${levels.join(', ')} (default gate)
  --shard NUMBER/COUNT    run only one of COUNT parts of them, such as 2/6
  --list                  print the selected scenarios with their levels, minutes and required variables
  --namespace-prefix TEXT the run creates and deletes the namespaces TEXT-1, TEXT-2 and so on, and those whose names
                          start with one of these and a hyphen (default kvorum-test)
  --release NAME          Helm release name (default kv)
  --set KEY=VALUE         additional chart value, as for helm
  --fields NAME,NAME      rows of test/cluster/spec-changes.ts to test in spec-changes (default all)
  --kill-operator         kill operators at random times during the scenarios that support it
  --histories DIRECTORY   save all client calls there, one file per scenario
  --misbehaving-minutes N minimum duration of the misbehaving-clients scenario (default 1)
  --soak-minutes N        time for which the soak scenario injects faults (default 30)
  --keys N                keys to write before disaster-recovery (KVORUM_TEST_KEYS, default 20000)
  --log-every SECONDS     log archive interval in disaster-recovery (KVORUM_TEST_LOG_EVERY, default 15)
  --backup-target s3://BUCKET/PREFIX?endpoint=URL
                          backup target in disaster-recovery (KVORUM_TEST_BACKUP_TARGET, default a PVC);
                          credentials are read from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  --keep                  do not uninstall after the last scenario

Scenarios: ${scenarios.map(({ name }) => name).join(', ')}

A scenario is skipped if a variable that it needs is not set:
  KVORUM_NEXT_IMAGE   is the image to upgrade to
  KVORUM_HELM_3       is the path of Helm 3`);
  for (const [fault, description] of Object.entries(faultDescriptions))
    log(`  KVORUM_${fault.padEnd(12)} ${description}`);
  return 0;
}

async function main(): Promise<number> {
  const chosen = selectScenarios();
  if (typeof chosen === 'string') {
    log(`${chosen}; see --help`);
    return 2;
  }
  if (options.list) {
    for (const { name, level, minutes, needs = [] } of chosen)
      log([name, level, minutes, ...needs].join(' '));
    return 0;
  }
  const rows: Row[] = [];
  const leftOut: string[] = [];
  const prefix = options['namespace-prefix'];
  await deleteNamespaces(prefix, { wait: true });
  const nodes = await new Kubernetes('default', options.release).nodeNames();
  for (const [index, scenario] of chosen.entries()) {
    const missing = (scenario.needs ?? [])
      .map((name) => `KVORUM_${name}`)
      .filter((name) => !process.env[name]);
    if (missing.length > 0) {
      leftOut.push(`${scenario.name} (needs ${missing.join(', ')})`);
      continue;
    }
    log(`[${index + 1}/${chosen.length}] ${scenario.name}`);
    const startedAt = performance.now();
    const trial = new Trial(new Kubernetes(`${prefix}-${index + 1}`, options.release), installation(), log);
    await recordError(trial, `${scenario.name} (setup or placement)`, () => runScenario(trial, scenario));
    if (trial.rows.some(hasFailed))
      await recordError(trial, `${scenario.name} (undo)`, () =>
        undoFaults(trial.kubernetes, scenario, nodes),
      );
    if (!options.keep || scenario !== chosen.at(-1))
      await recordError(trial, `${scenario.name} (cleanup)`, () => deleteNamespaces(prefix));
    rows.push(...trial.rows);
    const verdict = trial.rows.some(hasFailed) ? 'FAILED' : 'passed';
    log(`${verdict} ${scenario.name} in ${Math.round((performance.now() - startedAt) / 1_000)} s`);
  }
  log(`\n${formatResultsTable(rows)}\n`);
  for (const scenario of leftOut) log(`Skipping the Kubernetes scenario ${scenario}`);
  const failed = rows.filter(hasFailed).length;
  log(
    `${rows.length - failed} passed, ${failed} failed${leftOut.length > 0 ? `, ${leftOut.length} skipped` : ''}`,
  );
  return failed === 0 && rows.length > 0 ? 0 : 1;
}

function hasFailed({ problems }: Row): boolean {
  return problems.length > 0;
}

/** Returns the scenarios that the command line selects, or an error message. */
function selectScenarios(): Scenario[] | string {
  const field = positionals.length > 0 ? 'name' : 'level';
  const wanted = positionals.length > 0 ? positionals : options.level.split(',');
  const unknown = wanted.find((text) => !scenarios.some((scenario) => scenario[field] === text));
  if (unknown !== undefined) return `no scenario has the ${field} '${unknown}'`;
  const selected = scenarios.filter((scenario) => wanted.includes(scenario[field]));
  const [number = 0, count = 0] = /^(\d+)\/(\d\d?)$/.exec(options.shard)?.slice(1).map(Number) ?? [];
  const shard = divideIntoShards(selected, count)[number - 1];
  if (shard === undefined) return `there is no shard '${options.shard}'`;
  return selected.filter((scenario) => shard.includes(scenario));
}

function installation(): Installation {
  return {
    image: options.image,
    nextImage: process.env.KVORUM_NEXT_IMAGE ?? '',
    chart: 'charts/kvorum',
    values: options.set.flatMap((value) => ['--set', value]),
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
}

async function runScenario(trial: Trial, scenario: Scenario): Promise<void> {
  const { kubernetes } = trial;
  await kubernetes.kubectl(['create', 'namespace', kubernetes.namespace]);
  // CRDs outlive a namespace, and Helm installs only those that are missing.
  if ((await kubernetes.kubectl(['get', 'crd', '--output=name'])).includes('kvorum.dev'))
    await trial.applyCrds();
  if (scenario.startsEmpty !== true) await install(trial);
  if (trial.rows.some(hasFailed)) return;
  if (options['kill-operator'] && scenario.isRepeated === true)
    await withOperatorsKilled(trial, scenario.run);
  else await scenario.run(trial);
  if (scenario.startsEmpty !== true && !trial.rows.some(hasFailed)) await checkPlacement(kubernetes);
}

/** Runs `act`, and records an error as a failed row, so that the remaining scenarios still run. */
async function recordError(trial: Trial, name: string, act: () => Promise<void>): Promise<void> {
  await act().catch((error: unknown) =>
    recordScenario(trial, name, '', () => {
      throw error;
    }),
  );
}
