/**
 * Runs the API benchmark. Kvorum and etcd run simultaneously and receive load alternately for a few seconds
 * each, so host noise affects both. Each system may finish its background work before the other is measured.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { etcd } from '../systems/etcd.js';
import { kvorumOfThree } from '../systems/kvorum.js';
import type { RunningSystem } from '../systems/system.js';
import { etcdSubject } from './etcd-subject.js';
import { kvorumSubject } from './kvorum-subject.js';
import { pagedKey, pagedKeys, pagedPrefixes, probes, value } from './plan.js';
import type { Figure, Row, Shape } from './plan.js';
import type { Subject } from './subject.js';

export interface CallsOptions extends Shape {
  rounds: number;
  folder: string;
  port: number;
  say: (line: string) => void;
}

export interface MeasuredRow extends Row {
  /** Results per round. */
  kvorum: Figure[];
  etcd: Figure[];
  /** Error that prevented a measurement, or null if there was none. */
  failure: string | null;
}

const portsOfOne = 20;
const preloadCalls = 500;
const preloadAttempts = 10;
const warmUpSeconds = 1.5;
const warmUpWatchers = 500;
/** CPU usage at or below which a system counts as idle, as a fraction of one core over 500 ms. */
const calmShare = 0.15;
const calmMsMax = 8_000;

export async function measureCalls(options: CallsOptions): Promise<MeasuredRow[]> {
  const { folder, port } = options;
  const etcdPort = port + portsOfOne;
  const folders = { kvorum: path.join(folder, 'kvorum'), etcd: path.join(folder, 'etcd') };
  mkdirSync(folders.kvorum, { recursive: true });
  const running: RunningSystem[] = [];
  try {
    const kvorum = await kvorumOfThree.start(path.join(folders.kvorum, 'data'), port);
    running.push(kvorum);
    const other = await etcd.start(folders.etcd, etcdPort);
    running.push(other);
    return await compareCalls(options, {
      kvorum: await kvorumSubject(kvorum.processes, port),
      etcd: etcdSubject(other.processes, etcdPort),
    });
  } finally {
    for (const { processes } of running) await processes.stop();
  }
}

async function compareCalls(
  options: CallsOptions,
  subjects: Record<'kvorum' | 'etcd', Subject>,
): Promise<MeasuredRow[]> {
  const { rounds, say } = options;
  const rows = probes.map((probe) =>
    probe.rows.map((row): MeasuredRow => ({ ...row, kvorum: [], etcd: [], failure: null })),
  );
  for (const subject of Object.values(subjects)) await warmUp(subject, say);
  for (let round = 1; round <= rounds; round += 1) {
    for (const name of ['kvorum', 'etcd'] as const) {
      say(`round ${round} of ${rounds}: ${subjects[name].name}`);
      for (const [place, probe] of probes.entries()) {
        if (probe.isOnce && round > 1) continue;
        const measured = rows[place] ?? [];
        try {
          const figures = await probe.measure(subjects[name], options);
          for (const [at, row] of measured.entries()) row[name].push(...figures.slice(at, at + 1));
          for (const row of measured) say(`  ${lineOf(row, row[name].at(-1))}`);
        } catch (error) {
          for (const row of measured) row.failure = `${subjects[name].name}: ${(error as Error).message}`;
          for (const row of measured) say(`  ${row.what}: ${row.failure}`);
        }
      }
      await whenCalm(subjects[name]);
    }
  }
  return rows.flat();
}

function lineOf({ what, unit }: Row, figure: Figure | undefined): string {
  const { value: found = NaN, cpuMicros = null, failed = 0 } = figure ?? {};
  const cpu = cpuMicros === null ? '' : `, ${cpuMicros.toFixed(1)} µs each`;
  return `${what}: ${found.toPrecision(3)} ${unit}${cpu}${failed === 0 ? '' : `, ${failed} FAILED`}`;
}

/** Preloads the keys that the probes read, and warms up the JIT. */
async function warmUp(subject: Subject, say: CallsOptions['say']): Promise<void> {
  say(`${subject.name} is filled and becomes warm`);
  const caller = await subject.connect(0);
  for (const prefix of Object.values(pagedPrefixes)) {
    for (let from = 0; from < pagedKeys; from += preloadCalls) {
      const keys = Array.from({ length: preloadCalls }, (_, index) => pagedKey(prefix, from + index));
      await stubbornly(() => caller.putEach(keys, value));
    }
  }
  caller.close();
  for (const probe of subject.hasToWarmUp ? probes : [])
    await probe.measure(subject, { seconds: warmUpSeconds, watchers: warmUpWatchers }).catch(() => undefined);
  await whenCalm(subject);
}

async function stubbornly(call: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await call();
      return;
    } catch (error) {
      if (attempt === preloadAttempts) throw error;
    }
  }
}

/**
 * Waits up to `calmMsMax` for background work to finish, so that it does not affect the other system's
 * measurement.
 */
async function whenCalm({ processes }: Subject): Promise<void> {
  const giveUpAt = performance.now() + calmMsMax;
  for (let busy = 1; busy > calmShare && performance.now() < giveUpAt;) {
    const before = { at: performance.now(), cpuMicros: processes.cpuMicros() };
    await new Promise((resolve) => setTimeout(resolve, 500));
    busy = (processes.cpuMicros() - before.cpuMicros) / (performance.now() - before.at) / 1_000;
  }
}
