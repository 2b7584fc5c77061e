/**
 * Default command of `npm run bench`. Measures write and read throughput of a real cluster at several client
 * counts. `--against etcd` compares API operations with etcd, `--sustained` applies load for minutes,
 * `--growth` measures scalability, and `--careless` measures the impact of misbehaving clients.
 *
 * Rely on ratios and CPU time. Absolute rates depend on the host.
 */
import { Command } from 'commander';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { carelessText } from './careless/present.js';
import { beCareless } from './careless/run.js';
import { callsText, judgeCall } from './calls/present.js';
import { measureCalls } from './calls/run.js';
import { describedMachine, describeMachine, isDataInMemory, isInstalled } from './comparison/machine.js';
import { secondsPerMeasurement, stepsOf } from './comparison/plan.js';
import { comparisonJson, comparisonPicture, comparisonTables } from './comparison/present.js';
import { compare } from './comparison/run.js';
import { growthPicture, growthText } from './growth/present.js';
import { grow } from './growth/run.js';
import type { Growth } from './growth/run.js';
import { writeSection } from './report/document.js';
import { judgeSustained, sustainedPicture, sustainedText } from './sustained/present.js';
import { sustain } from './sustained/run.js';
import { etcd } from './systems/etcd.js';
import { kvorum, kvorumOfThree } from './systems/kvorum.js';
import { kvorumSecured } from './systems/kvorum-secured.js';
import { redis } from './systems/redis.js';
import type { System } from './systems/system.js';

const known: readonly System[] = [kvorum, etcd, redis];
const others = known.filter(({ needs }) => needs !== null).map(({ name }) => name);

const program = new Command('npm run bench --')
  .description('Measures a cluster on this machine, alone or beside others.')
  .option('--against <list>', `other systems, each started alone on this machine: ${others.join(',')}`, '')
  .option('--tls', 'beside the same store whose clients use TLS and show a token')
  .option('--rates', 'writes and reads alone, at several numbers of clients; always so beside redis')
  .option('--watchers <n>', 'with --against etcd: how many watch one key', '5000')
  .option('--minutes <n>', 'about how long a comparison of rates may take', '25')
  .option('--rounds <n>', 'how often each system has its turn', '3')
  .option('--clients <list>', 'numbers of clients, in turn', '1,16,64,256')
  .option('--keys <n>', 'number of different keys (default: 20000, sustained 1000000)')
  .option('--idle-seconds <n>', 'how long each system is watched while nobody asks; 0 leaves it out', '20')
  .option('--sustained <time>', 'instead: random writes for this long, such as 10m')
  .option('--refill', 'with --sustained: half-way one worker is killed and loses its disk')
  .option('--growth', 'instead: planning, failover, start and memory at several sizes')
  .option('--careless <time>', 'instead: careless clients for this long, beside one that behaves well')
  .option('--rows <list>', 'with --growth: numbers of keys to start on', '10000,100000,1000000')
  .option('--json <file>', 'write all figures there')
  .option('--svg <file>', 'draw a picture there')
  .option('--document <file>', 'write tables and a picture into this document, new or there')
  .option('--port <n>', 'first port of the system under load', '17400')
  .addHelpText('after', '\nAlso: npm run bench -- fill --help, npm run bench -- profile --help')
  .parse();

interface Options {
  against: string;
  tls?: boolean;
  rates?: boolean;
  watchers: string;
  minutes: string;
  rounds: string;
  clients: string;
  keys?: string;
  idleSeconds: string;
  sustained?: string;
  refill?: boolean;
  growth?: boolean;
  careless?: string;
  rows: string;
  json?: string;
  svg?: string;
  document?: string;
  port: string;
}
const options = program.opts<Options>();
const numbers = (list: string) => list.split(',').map(Number);
const port = Number(options.port);
/**
 * Warm-up duration. The JIT and caches of each process need most of a minute of load to reach the steady
 * state of a long-running server: a write costs twice as much in the first 10 seconds as after 40.
 */
const warmUpSeconds = 25;
const settleSeconds = 8;
/** Duration of each measurement, per round, operation and system. */
const secondsPerCall = 2;
const say = (line: string) => console.log(line);

const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-bench-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
process.once('SIGINT', () => process.exit(130));
process.once('SIGTERM', () => process.exit(143));

const systems = systemsAskedFor();
const machine = describeMachine(systems);
say(describedMachine(machine));
if (isDataInMemory()) say(`NOTE: ${tmpdir()} is in memory; syncs cost nothing there. Set TMPDIR.`);
if (machine.loadBefore > 1) say(`NOTE: this machine was busy (load ${machine.loadBefore}).`);

if (options.sustained !== undefined) await runSustained(secondsOf(options.sustained));
else if (options.growth === true) await runGrowth();
else if (options.careless !== undefined) await runCareless(secondsOf(options.careless));
else if (options.against === 'etcd' && options.rates !== true) await runCalls();
else await runComparison();
process.exit(0);

async function runCalls(): Promise<void> {
  const shape = {
    rounds: Number(options.rounds),
    seconds: secondsPerCall,
    watchers: Number(options.watchers),
  };
  const rows = await measureCalls({ ...shape, folder, port, say });
  const figures = rows.map((row) => ({ ...judgeCall(row), ...row }));
  keep('calls', callsText(rows), json({ machine, ...shape, calls: figures }), null);
}

async function runComparison(): Promise<void> {
  const [clients, rounds, idleSeconds] = [
    numbers(options.clients),
    Number(options.rounds),
    Number(options.idleSeconds),
  ];
  const steps = systems.flatMap(({ doors }) => doors.flatMap((door) => stepsOf(door, clients))).length;
  const shape = { rounds, systems: systems.length, steps, idleSeconds };
  const seconds = secondsPerMeasurement(Number(options.minutes), shape);
  say(`${steps} measurements of ${seconds.toFixed(1)} s, ${rounds} times`);
  const keys = Number(options.keys ?? 20_000);
  const comparison = await compare({
    warmUpSeconds,
    settleSeconds,
    systems,
    clients,
    rounds,
    seconds,
    idleSeconds,
    folder,
    keys,
    port,
    say,
  });
  const name = systems.length === 1 ? 'alone' : 'against';
  keep(
    name,
    comparisonTables(comparison),
    comparisonJson(comparison, machine),
    comparisonPicture(comparison),
  );
}

async function runSustained(seconds: number): Promise<void> {
  const clients = options.clients.includes(',') ? 64 : Number(options.clients);
  const shape = { seconds, clients, keys: Number(options.keys ?? 1_000_000), valueBytes: 256 };
  if (!(shape.keys >= 10))
    program.error('--sustained takes ten keys or more: it times the tenths of filling');
  const refill = options.refill === true;
  say(`${clients} clients write ${shape.keys} keys at random for ${seconds} s`);
  const sustained = await sustain({ ...shape, refill, folder, port, say });
  const verdict = judgeSustained(sustained, seconds);
  keep(
    'sustained',
    sustainedText(sustained, seconds),
    json({ machine, ...shape, refill, verdict, ...sustained }),
    sustainedPicture(sustained),
  );
}

async function runGrowth(): Promise<void> {
  const sizes = { rows: numbers(options.rows), partitions: [64, 256, 1_024], workers: [4, 6, 8] };
  const measured = (growth: Growth) =>
    write('growth', growthText(growth), json({ machine, ...growth }), growthPicture(growth));
  say(`\n${growthText(await grow({ ...sizes, folder, port, say, measured }))}`);
}

/** Runs the misbehaving-client test. Exits with code 1 if a guarantee is violated. */
async function runCareless(seconds: number): Promise<void> {
  const run = await beCareless({ seconds, folder, port, say });
  const { text, holds } = carelessText(run);
  say(`\n${text}`);
  if (!holds) process.exit(1);
}

function keep(name: string, text: string, figures: string, picture: string | null): void {
  say(`\n${text}`);
  write(name, text, figures, picture);
}

function write(name: string, text: string, figures: string, picture: string | null): void {
  if (options.json !== undefined) writeFileSync(options.json, figures);
  if (options.svg !== undefined && picture !== null) writeFileSync(options.svg, picture);
  if (options.document === undefined) return;
  const section = `${describedMachine(machine)}\n\n${text}`;
  writeSection(options.document, { name, text: section, picture });
}

function json(figures: object): string {
  return `${JSON.stringify(figures, null, 1)}\n`;
}

function secondsOf(text: string): number {
  const [, amount, unit] = /^(\d+)(s|m|h)$/.exec(text) ?? [];
  if (amount === undefined) program.error(`a time is written as 90s or 10m, not ${text}`);
  return Number(amount) * (unit === 'h' ? 3_600 : unit === 'm' ? 60 : 1);
}

function systemsAskedFor(): System[] {
  const names = options.against.split(',').filter((name) => name !== '');
  const unknown = names.filter((name) => !others.includes(name));
  if (unknown.length > 0) program.error(`--against knows ${others.join(' and ')}, not ${unknown.join(', ')}`);
  const asked = known.filter(({ name, needs }) => needs === null || names.includes(name));
  for (const { needs } of asked) {
    if (needs === null || isInstalled(needs.program)) continue;
    program.error(`${needs.program} is not installed: on Debian, apt install ${needs.debianPackage}`);
  }
  if (options.tls === true) return [...asked, kvorumSecured];
  // Kvorum defaults to four workers, so also measure it with three, matching the other systems.
  return asked.length === 1
    ? asked
    : asked.flatMap((one) => (one === kvorum ? [kvorum, kvorumOfThree] : [one]));
}
