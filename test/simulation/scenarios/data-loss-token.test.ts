/**
 * The token that confirms a data loss, while incremental heartbeats have omitted the last writes.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const status = () => scenario.cluster.controllers[0]?.run?.controller.status();
const token = () => status()?.unconfirmedDataLoss?.token;
const voters = () => present(scenario.cluster.ring?.partitions[0]).voters.map(({ id }) => id.slice(1));

function runUntil(condition: () => boolean): void {
  for (let waitedMs = 0; waitedMs < 30_000 && !condition(); waitedMs += 10) run('run 10');
  expect(condition()).toBe(true);
}

beforeEach(() => {
  scenario = new ScenarioCluster();
});

afterEach(() => scenario.end());

it('offers the same token after a controller restart', () => {
  const puts = (worker: number) => ['a', 'c', 'd', 'e', 'f', 'g'].map((key) => `put ${worker} ${key} value`);
  run('cluster workers=4 partitions=4', ...puts(3), 'run 2000', 'crash 3', 'run 1000', ...puts(4));
  run('crash 4 2', 'wipe 2', 'start 2 3', 'run 20000');
  const first = token();
  expect(first).toBeDefined();
  run('controller stop', 'controller start', 'run 30000');
  expect(token()).toBe(first);
});

describe.each([3, 5])('if the primary of %i voters survives without a quorum', (factor) => {
  let primary: number;

  /** Appends entries that cannot be committed, for longer than the interval between full reports. */
  function write(): void {
    for (let round = 0; round < 12; round++) run(`put ${primary} other${round} value`);
  }

  beforeEach(() => {
    run(`cluster workers=${factor} partitions=1 factor=${factor}`, 'put 1 key kept');
    primary = Number(scenario.cluster.ring?.partitions[0]?.primary.id.slice(1));
    const followers = [1, 2, 3, 4, 5].slice(0, factor).filter((worker) => worker !== primary);
    run(`crash ${followers.slice(0, (factor + 1) / 2).join(' ')}`);
    runUntil(() => token() !== undefined);
    run('run 1000');
  });

  it('accepts a token that was read before further writes', () => {
    const first = token() ?? '';
    const lastSeq = () => scenario.cluster.node(`w${primary}`)?.disk.engine.logView(0)?.lastSeq ?? 0;
    const before = lastSeq();
    write();
    expect(lastSeq()).toBeGreaterThan(before);
    scenario.cluster.disaster.give(first);
    write();
    expect(run(`get ${primary} key`)[0]).toMatch(/^kept/);
    expect(run(`put ${primary} key new`)[0]).toMatch(/^applied/);
  });

  it('offers the same token after a restart of the primary and the controller', () => {
    write();
    const first = token();
    expect(first).toBeDefined();
    run(`crash ${primary}`, 'controller stop', `start ${primary}`, 'controller start', 'run 30000');
    expect(token()).toBe(first);
  });
});

describe('if the confirmation cannot be persisted', () => {
  let lagging: string;
  let missing: string;

  // Only the missing disks have the last write.
  beforeEach(() => {
    run('cluster workers=3 partitions=1', 'put 1 key old', 'run 1000');
    const [primary, first, second] = voters();
    [lagging, missing] = [present(first), `${primary} ${second}`];
    run(`crash ${lagging}`, 'run 500');
    expect(run(`put ${primary} key new`)[0]).toMatch(/^applied/);
    run(`crash ${missing}`, `start ${lagging}`, 'run 25000');
  });

  function confirmDuringFailingRead(): void {
    const { ringStore } = scenario.cluster;
    for (const { loads } = ringStore; ringStore.loads === loads;) run('run 0.1');
    expect(run('store down', 'accept', 'run 5000')[1]).toMatch(/^accepted/);
  }

  const value = () => run('run 20000', `get ${lagging} key`)[1];

  it('drops it if the disks return while the ring is lost', () => {
    scenario.cluster.ringStore.lose();
    expect(run('accept', 'run 15000', `start ${missing}`)[0]).toMatch(/^accepted/);
    expect(value()).toMatch(/^new/);
  });

  it('drops it if a disk returns during an outage of the ring store', () => {
    confirmDuringFailingRead();
    run(`start ${missing.slice(-1)}`, 'run 10000', 'store up');
    expect(value()).toMatch(/^new/);
  });

  it('drops it if the token is withdrawn during the outage', () => {
    confirmDuringFailingRead();
    scenario.cluster.disaster.give('');
    run('run 5000', 'store up', 'run 3000', `start ${missing}`);
    expect(value()).toMatch(/^new/);
  });

  it('applies it after the outage if nothing has changed', () => {
    confirmDuringFailingRead();
    run('store up');
    expect(value()).toMatch(/^old/);
  });
});

describe('if the ring was lost too', () => {
  const message = () => status()?.unconfirmedDataLoss?.message;

  it('names a worker that fails after it has responded', () => {
    run('cluster workers=4 partitions=1', 'put 1 key value');
    const [survivor, ...lost] = voters();
    run('controller stop', `crash ${lost.join(' ')}`);
    scenario.cluster.ringStore.lose();
    run('controller start', 'run 15000', `crash ${survivor}`, 'run 15000');
    const names = [survivor, ...lost].sort().map((worker) => `w${worker}`);
    expect(message()).toContain(`${names.join(', ')} unreachable`);
  });

  it('names a worker that has discarded a corrupt log', () => {
    run('cluster workers=4 partitions=1', 'put 1 key one', 'run 70000');
    const [corrupt] = voters();
    const others = ['1', '2', '3', '4'].filter((worker) => worker !== corrupt);
    run('put 1 key two', 'put 1 key three', 'put 1 key four', 'controller stop');
    run(`crash ${others.join(' ')}`, `corrupt-log ${corrupt}`, `start ${corrupt}`);
    scenario.cluster.ringStore.lose();
    run('controller start', 'run 15000');
    expect(scenario.cluster.ringStore.record).toBeNull();
    expect(message()).toContain(`w${corrupt} on stale disks`);
  });

  it('names a stale disk, which is not used', () => {
    run('cluster workers=4 partitions=1', 'put 1 key value', 'run 2000', 'controller stop');
    const [wiped, stale] = voters();
    const { engine } = present(scenario.cluster.node(`w${stale}`)).disk;
    const image = engine.image();
    for (let round = 0; round < 20; round++) run(`put ${wiped} other${round} value`, 'run 500');
    run(`crash ${stale}`);
    scenario.cluster.lostStores.add(engine.storeId);
    scenario.cluster.invariants.storeRestored(engine.storeId);
    engine.restore(image);
    run(`start ${stale}`, 'run 3000', `wipe ${wiped}`, `start ${wiped}`);
    scenario.cluster.ringStore.lose();
    run('controller start', 'run 15000');
    expect(scenario.cluster.ringStore.record).toBeNull();
    expect(message()).toContain(`w${wiped} on new disks; w${stale} on stale disks`);
  });
});

describe('if only a learner has the last write', () => {
  // Without the ring store, worker 2 remains a learner.
  beforeEach(() => {
    run('cluster workers=4 partitions=1', 'put 3 key old', 'remove 4');
    runUntil(() => scenario.cluster.ring?.partitions[0]?.learners.length === 1);
    run('store down', 'run 2000', 'crash 1', 'run 2000', 'put 3 key new', 'run 100');
    run('crash 3 4', 'store up', 'start 1');
  });

  function awaitSettledToken(): void {
    runUntil(() => token() !== undefined);
    run('run 3000');
  }

  /** Confirms the current token, and then the one that replaces it, if any. */
  function expectWriteKept(): void {
    run('accept', 'run 5000', 'accept', 'run 10000');
    expect(run('get 1 key')[0]).toMatch(/^new/);
  }

  it('keeps it if the learner reports after the confirmation', () => {
    scenario.cluster.network.slowDown('c1', 'w2', 300);
    runUntil(() => token() !== undefined);
    expectWriteKept();
  });

  it('names the learner while it is down, even after the ring has dropped it', () => {
    run('crash 2', 'run 20000');
    expect(scenario.cluster.ring?.partitions[0]?.learners).toEqual([]);
    expect(status()?.unconfirmedDataLoss?.message).toContain('w2, w3, w4 unreachable');
  });

  it('keeps it if the learner has just returned', () => {
    run('crash 2');
    awaitSettledToken();
    scenario.cluster.network.slowDown('w2', 'c1', 300);
    run('start 2');
    runUntil(() => status()?.workers[1]?.state !== 'unreachable');
    expectWriteKept();
  });

  it('keeps it if the learner is only suspected', () => {
    awaitSettledToken();
    const settled = token();
    run('pause 2 1400');
    runUntil(() => token() !== settled);
    expectWriteKept();
  });
});
