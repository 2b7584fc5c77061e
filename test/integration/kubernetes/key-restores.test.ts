/** Tests KvorumRestore reconciliation with the real operator components and scripted worker reports. */
import { beforeEach, describe, expect, it } from '@jest/globals';
import {
  emptyKeyRestoreCounts,
  type KeyRestoreCommand,
  type KeyRestoreReport,
  type KeyRestoreTask,
} from '../../../core/backup/key-restore-message.js';
import type { ControllerStatusInput } from '../../../core/control/status/controller-status-input.js';
import { KeyRestoreRunner } from '../../../operator/backup/key-restore-runner.js';
import { RestoreReconciler } from '../../../operator/kubernetes/restores/restore-reconciler.js';
import type { RestoreStatus } from '../../../operator/kubernetes/restores/restore-objects.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { MemoryTransport } from '../../support/fake-api/memory-transport.js';
import { EventQueue } from './virtual-time.js';

const startOfTime = Date.parse('2026-01-01T00:00:00Z');
const instantMs = startOfTime - 3_600_000;
const group = 'apis/kvorum.dev/v1alpha1';

let time: EventQueue;
let api: FakeApiServer;
let events: string[];
let sent: { worker: string; order: KeyRestoreCommand }[];

beforeEach(() => {
  time = new EventQueue();
  api = new FakeApiServer(() => startOfTime + time.now());
  events = [];
  sent = [];
});

const timers = () => ({
  now: () => time.now(),
  wall: () => startOfTime + time.now(),
  after(delayMs: number, run: () => void) {
    let isCancelled = false;
    time.after(delayMs, () => {
      if (!isCancelled) run();
    });
    return () => void (isCancelled = true);
  },
});

/** An operator that has just become active. */
class Operator {
  readonly restores: KeyRestoreRunner;
  readonly transport = new MemoryTransport(api, time, {});
  readonly reconciler: RestoreReconciler;
  private isActive = true;

  constructor() {
    const workers = ['w1', 'w2'].map((id) => {
      return { id, connected: true, liveness: 'alive', bootId: 'run' };
    });
    this.restores = new KeyRestoreRunner({
      clock: timers(),
      view: () => ({ workers: { all: () => workers } }) as unknown as ControllerStatusInput,
      send: (worker, command) => sent.push({ worker, order: command }),
    });
    this.reconciler = new RestoreReconciler({
      transport: this.transport,
      timers: timers(),
      ...{ namespace: 'default', cluster: 'kv', restores: () => this.restores },
      source: () => ({ target: { folder: '/backups' }, sourceCluster: 'default/kv' }),
      emit: (_type, reason, text) => events.push(`${reason}: ${text}`),
      info: () => undefined,
      warn: () => undefined,
    });
    this.reconciler.start();
    this.tick();
  }

  private tick(): void {
    if (!this.isActive) return;
    this.restores.tick();
    time.after(100, () => this.tick());
  }

  stop(): void {
    this.isActive = false;
    this.reconciler.stop();
  }

  /** Delivers a report from the worker that received the latest command. */
  report(report: Partial<KeyRestoreReport>): void {
    const { worker, order } = lastWork();
    this.restores.handleReport(worker, {
      ...{ run: order.run, state: 'working', reason: '', id: '2026', instantMs, partitions: 8, done: 0 },
      ...{ counts: emptyKeyRestoreCounts, changed: [], kept: [], ...report },
    });
  }
}

function lastWork(): { worker: string; order: KeyRestoreTask } {
  const last = sent.findLast(({ order }) => order.type === 'work');
  if (last?.order.type !== 'work') throw new Error('no worker received a command');
  return { worker: last.worker, order: last.order };
}

const commandCount = () => sent.filter(({ order }) => order.type === 'work').length;
const statusOf = (name: string) =>
  api.find(`${group}/kvorumrestores`, name)?.status as RestoreStatus | undefined;

function create(name: string, spec: object, labels = {}): void {
  const path = `/${group}/namespaces/default/kvorumrestores`;
  const head = { apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumRestore', metadata: { name, labels } };
  const body = { ...head, spec: { cluster: 'kv', prefix: 'users/', ...spec } };
  expect(api.handle({ method: 'POST', path, query: {}, body }).status).toBe(201);
}

async function reached(holds: () => boolean, withinMs = 20_000): Promise<void> {
  if ((await time.runUntil(holds, withinMs)) < 0)
    throw new Error(JSON.stringify([sent, api.all(`${group}/kvorumrestores`)]));
}

describe('KvorumRestore', () => {
  it('is not run a second time by an operator that regains leadership with an outdated cache', async () => {
    create('one', { onConflict: 'overwrite' });
    const first = new Operator();
    await time.run(1_000);
    first.reconciler.stop();
    const second = new Operator();
    await reached(() => commandCount() === 1);
    second.report({ state: 'done', done: 8 });
    await reached(() => statusOf('one')?.phase === 'Done');
    second.stop();
    first.transport.down = true;
    first.reconciler.start();
    await time.run(10_000);
    first.transport.down = false;
    await time.run(10_000);
    expect(commandCount()).toBe(1);
  });

  it('is no longer tracked in memory after it is deleted', async () => {
    create('one', {});
    const operator = new Operator();
    const tracked = Reflect.get(operator.reconciler, 'written') as Set<string>;
    await reached(() => commandCount() === 1);
    operator.report({ state: 'done', done: 8 });
    await time.run(10_000);
    expect(tracked.size).toBe(1);
    api.handle({ method: 'DELETE', path: `/${group}/namespaces/default/kvorumrestores/one`, query: {} });
    await time.run(10_000);
    expect(tracked.size).toBe(0);
  });

  it('is carried out by a worker, and reports its progress and result in its status', async () => {
    create('one', { onConflict: 'overwrite', targetTime: '2026-01-01T00:00:00Z' });
    const operator = new Operator();
    await reached(() => commandCount() === 1);
    const { order } = lastWork();
    expect(order).toMatchObject({ existing: 'replace', isDryRun: false, atMs: startOfTime, from: 0 });
    expect([order.wanted, Buffer.from(order.prefix).toString()]).toEqual([
      expect.stringContaining('default/kv'),
      'users/',
    ]);
    operator.report({ done: 3 });
    await reached(() => statusOf('one')?.progress === '3/8');
    const changed = [Buffer.from('users/1')];
    operator.report({
      state: 'done',
      done: 8,
      counts: { ...emptyKeyRestoreCounts, created: 2, equal: 1 },
      changed,
    });
    await reached(() => statusOf('one')?.phase === 'Done');
    const text = '2 keys restored, such as "users/1"; 1 key unchanged';
    expect(statusOf('one')).toMatchObject({ message: text, created: 2, unchanged: 1, backup: '2026' });
    await reached(() => events.length === 2);
    // Events omit key names, because their readers may not be authorized to see them.
    expect(events[1]).toBe('KeysRestored: one: 2 keys restored; 1 key unchanged');
    await time.run(10_000);
    expect(commandCount()).toBe(1);
  });

  it('resumes where it left off after its worker disconnects or the operator fails over', async () => {
    create('one', {});
    const first = new Operator();
    await reached(() => commandCount() === 1);
    first.report({ done: 3, counts: { ...emptyKeyRestoreCounts, created: 5 } });
    const { worker } = lastWork();
    first.restores.handleDisconnect(worker);
    await reached(() => commandCount() === 2);
    expect(lastWork().worker).not.toBe(worker);
    // Uses the same point in time, even if newer backups exist by now.
    expect(lastWork().order).toMatchObject({ from: 3, atMs: instantMs });
    first.report({ done: 5, counts: { ...emptyKeyRestoreCounts, created: 1 } });
    await reached(() => statusOf('one')?.created === 6);
    first.stop();
    const second = new Operator();
    await reached(() => commandCount() === 3);
    expect(lastWork().order).toMatchObject({ from: 5, atMs: instantMs });
    second.report({ state: 'done', done: 8, counts: { ...emptyKeyRestoreCounts, created: 1 } });
    await reached(() => statusOf('one')?.phase === 'Done');
    expect(statusOf('one')).toMatchObject({ created: 7, progress: '8/8' });
  });

  it('reports a persistent error in its status and eventually fails, so that the next restore can run', async () => {
    create('a', {});
    const operator = new Operator();
    await reached(() => commandCount() === 1);
    create('b', { dryRun: true });
    operator.report({ state: 'waiting', reason: 'AccessDenied' });
    await reached(() => statusOf('a')?.message === 'AccessDenied');
    expect(statusOf('a')?.phase).toBe('Running');
    for (let more = 0; statusOf('a')?.phase === 'Running' && more < 200; more += 1) {
      const before = commandCount();
      await reached(() => commandCount() > before || statusOf('a')?.phase !== 'Running');
      if (statusOf('a')?.phase === 'Running') operator.report({ state: 'waiting', reason: 'AccessDenied' });
    }
    expect(statusOf('a')).toMatchObject({ phase: 'Failed', message: 'AccessDenied' });
    await reached(() => lastWork().order.isDryRun);
    operator.report({ state: 'done', done: 8 });
    await reached(() => statusOf('b')?.phase === 'Done');
    expect(statusOf('b')?.message).toContain('no keys with the prefix "users/"');
    expect(statusOf('b')?.message).toContain('--at');
  });

  it('is not run again when Velero restores the object without its status', async () => {
    create('old', { onConflict: 'overwrite' }, { 'velero.io/restore-name': 'after-the-fire' });
    new Operator();
    await reached(() => statusOf('old')?.phase === 'Failed');
    expect(statusOf('old')?.message).toContain('Create a new object');
    create('new', {});
    await reached(() => commandCount() === 1);
    expect(sent).toHaveLength(1);
  });

  it('is aborted when its object is deleted', async () => {
    create('one', {});
    const operator = new Operator();
    await reached(() => commandCount() === 1);
    const path = `/${group}/namespaces/default/kvorumrestores/one`;
    api.handle({ method: 'DELETE', path, query: {} });
    await reached(() => sent.at(-1)?.order.type === 'end');
    expect(operator.restores.currentId).toBeNull();
  });
});
