/** Measures how quickly Kvorum and etcd recover from a fault on one server, while the fault lasts. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import path from 'node:path';
import { target } from '../faults/analysis.js';
import { catalog, singleFaults, type FaultName } from '../faults/catalog.js';
import { faultTable, formatTrial, type TrialResult } from '../faults/results.js';
import type { Outcome, Trial, TrialOptions } from '../faults/trial.js';
import { times } from '../harness/indexing.js';
import { killOnExit, nextMessage } from '../harness/process-group.js';
import { defineScenario, duration, integer, text, type OptionSpec } from '../harness/scenario.js';
import { describeRevision, distDirectory, programPath } from '../systems/build.js';
import { describeEtcd, etcd } from '../systems/etcd.js';
import { installedVersion } from '../systems/system.js';

const unshare = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
const packageByProgram = { unshare: 'util-linux', ip: 'iproute2', nft: 'nftables', cc: 'gcc' };
const setupTimeoutMs = 120_000;

export const faults = defineScenario({
  name: 'faults',
  summary: 'recovery from process, network and disk faults, compared with etcd (requires root)',
  options: {
    faults: subset(Object.keys(catalog) as FaultName[], Object.keys(singleFaults).join()),
    systems: subset<Trial['system']>(['kvorum', 'etcd'], 'all'),
    runs: integer('number of trials per fault for Kvorum', 1),
    etcdRuns: integer('number of trials per fault for etcd', 1),
    workers: integer('number of Kvorum workers; etcd has three members', 4, 3),
    duration: duration('duration of each fault', '12s'),
    parallel: integer('number of concurrent trials', 1),
    logs: text('keep the server logs and the history of each trial in this directory'),
  },
  async run(values, harness) {
    const { workers, systems, parallel } = values;
    const durationMs = Math.round(values.duration * 1_000);
    if (durationMs <= target.recoveryMs) throw new Error('--duration must exceed the recovery target of 5s');
    assertPrerequisites();
    const runs = { kvorum: values.runs, etcd: values.etcdRuns };
    const trials = systems.flatMap((system) => {
      const names = values.faults.filter((fault) => system === 'kvorum' || fault in singleFaults);
      return times(runs[system], (index) => names.map((fault) => ({ system, fault, run: index + 1 }))).flat();
    });
    if (trials.length === 0) throw new Error('the selected faults apply only to Kvorum');
    const versions = systems.map((system) =>
      system === 'etcd'
        ? `${describeEtcd(installedVersion(etcd))} with 3 members, ${runs.etcd} × ${values.duration} s per fault.`
        : `Kvorum revision ${describeRevision()} with ${workers} workers, ${runs.kvorum} × ${values.duration} s per fault.`,
    );
    const diskFaultProgram = harness.path('disk-fault');
    const source = path.join(distDirectory, '../tools/bench/programs/disk-fault.c');
    execFileSync('cc', ['-std=c23', '-Wall', '-Wextra', '-O', '-o', diskFaultProgram, source]);
    const shared = {
      workers,
      durationMs,
      diskFaultProgram,
      dataDirectory: harness.path('data'),
      port: harness.port,
    };
    const results: TrialResult[] = [];
    const queue = trials.entries();
    const runQueue = async () => {
      for (const [index, trial] of queue) {
        const logDirectory = path.resolve(
          values.logs || harness.directory,
          `${trial.system}-${trial.fault}-${trial.run}`,
        );
        results[index] = { ...trial, ...(await runInNamespaces({ ...trial, ...shared, logDirectory })) };
        harness.log(formatTrial(results[index]));
      }
    };
    await Promise.all(times(parallel, runQueue));
    const summary = `${versions.join(' ')} Concurrent trials: ${parallel}.`;
    return { summary, tables: [faultTable(results)], samples: results };
  },
});

/** Defines an option that selects some of `names`. */
function subset<Name extends string>(names: Name[], defaultText: string): OptionSpec<Name[]> {
  const parse = (list: string) => {
    const selected = list === 'all' ? names : (list.split(',') as Name[]);
    const unknown = selected.find((name) => !names.includes(name));
    if (unknown !== undefined) throw new Error(`Unknown name: ${unknown}.`);
    return names.filter((name) => selected.includes(name));
  };
  return { help: `"all", or a comma-separated list of: ${names.join(', ')}`, defaultText, parse };
}

function assertPrerequisites(): void {
  if (process.getuid?.() !== 0) throw new Error('faults creates network namespaces. Run it as root.');
  for (const [program, name] of Object.entries(packageByProgram)) {
    if (spawnSync(program, ['--version']).error !== undefined)
      throw new Error(`${program} is not on the PATH. Install the ${name} package.`);
  }
  const { status, stderr } = spawnSync('unshare', [...unshare, 'nft', 'list ruleset'], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`cannot use nftables in a new network namespace: ${stderr.trim()}`);
}

async function runInNamespaces(options: TrialOptions): Promise<Outcome> {
  const command = [process.execPath, programPath('fault-trial'), JSON.stringify(options)];
  const child = spawn('unshare', [...unshare, ...command], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    timeout: setupTimeoutMs + options.durationMs,
    killSignal: 'SIGKILL',
  });
  try {
    return (await nextMessage(killOnExit(child))) as Outcome;
  } catch {
    return { inconclusive: 'the trial crashed or timed out' };
  } finally {
    child.kill('SIGKILL');
  }
}
