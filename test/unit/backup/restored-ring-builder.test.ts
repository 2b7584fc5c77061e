import { afterEach, describe, expect, it } from '@jest/globals';
import type { RestoreRequest, RestoreState } from '../../../core/backup/restore-message.js';
import {
  RestoredRingBuilder,
  type RingRestoreStep,
} from '../../../core/control/ring/restored-ring-builder.js';
import { wallClockToEpoch } from '../../../core/ring/epoch-bounds.js';
import { formatRing, parseRing } from '../../../core/ring/ring-json.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { PlannerFixture } from '../control/planner-fixture.js';

afterEach(enableAllRules);

const wall = 1_800_000_000_000;
const found = {
  folder: 'shop/life/backups/2026-12-18T03-17-02Z',
  partitionCount: 8,
  highestEpoch: 1_000,
  instantMs: wall - 90_000,
  endedAtMs: wall - 80_000,
};
const shape = { clusterId: 'test', partitionCount: 256, replicationFactor: 3 };

/** A restore into four empty workers whose responses are scripted by the test. */
class Beginning {
  readonly fixture = new PlannerFixture();
  readonly commands = new Map<string, RestoreRequest>();
  private now = 0;
  readonly ring = this.newController();

  newController(): RestoredRingBuilder {
    return new RestoredRingBuilder('{}', shape, this.fixture.workers, (effect) => {
      if (effect.type === 'send' && effect.request.type === 'restore')
        this.commands.set(effect.worker, effect.request);
    });
  }

  constructor() {
    for (const worker of this.fixture.workers.all()) {
      worker.replicas.clear();
      worker.bootId = `run of ${worker.id}`;
    }
  }

  step(ring = this.ring, wallNow = wall): RingRestoreStep {
    this.now += 1_000;
    return ring.step(this.now, wallNow);
  }

  /** Responds to the latest request on behalf of every worker. */
  answer(state: (id: string, request: RestoreRequest) => Partial<RestoreState>, ring = this.ring): void {
    for (const [id, request] of this.commands) {
      const { requestId } = request;
      ring.handleResponse(id, { requestId, failed: '', found, made: null, ...state(id, request) });
    }
  }

  /**
   * Reports that every worker has loaded its assigned partitions. Only the workers selected by `isComplete` also
   * report the ID of their new local store.
   */
  load(ring = this.ring, isComplete: (id: string) => boolean = () => true): void {
    this.answer((id, { order }) => {
      if (order === null) return {};
      const { epoch, partitions } = order;
      const storeId = isComplete(id) ? `restored ${id}` : '';
      return { made: { epoch, partitions, loaded: partitions.length, storeId } };
    }, ring);
  }
}

function waited(step: RingRestoreStep): string {
  return step.type === 'wait' ? step.waitingFor : 'nothing';
}

describe('restoring a cluster from a backup', () => {
  it('creates the ring configuration only after all workers have loaded their data', () => {
    const beginning = new Beginning();
    beginning.step();
    beginning.answer(() => ({}));
    expect(waited(beginning.step())).toMatch(/2026-12-18T03-17-02Z to load \(0%/);
    beginning.load(undefined, (id) => id !== 'b');
    expect(waited(beginning.step())).toMatch(/100%/);
    beginning.load();
    const step = beginning.step();
    if (step.type !== 'create') throw new Error(step.waitingFor);
    const { record } = step;
    expect(parseRing(formatRing(record))).toMatchObject({
      partitionCount: 8,
      clusterId: 'test',
    });
    for (const [partition, { voters, epoch }] of record.partitions.entries()) {
      expect(voters).toHaveLength(3);
      expect(epoch).toBe(wallClockToEpoch(wall) + 1_024);
      for (const { id, storeId } of voters) {
        expect(storeId).toBe(`restored ${id}`);
        expect(beginning.commands.get(id)?.order?.partitions).toContain(partition);
      }
    }
  });

  it('continues a restore that another controller started', () => {
    const beginning = new Beginning();
    beginning.step();
    beginning.answer(() => ({}));
    beginning.step();
    const before = beginning.commands.get('a')?.order;
    const next = beginning.newController();
    beginning.step(next);
    const created = {
      epoch: before?.epoch ?? 0,
      partitions: before?.partitions ?? [],
      loaded: 1,
      storeId: '',
    };
    beginning.answer((id) => (id === 'a' ? { made: created } : {}), next);
    beginning.step(next, wall + 60_000);
    expect(beginning.commands.get('a')?.order).toEqual(before);
  });

  it('starts over with a new epoch if an unfinished restore is days old', () => {
    const beginning = new Beginning();
    beginning.step();
    const created = {
      epoch: wallClockToEpoch(wall - 2 * 86_400_000),
      partitions: [0],
      loaded: 1,
      storeId: '',
    };
    beginning.answer(() => ({ made: created }));
    beginning.step();
    expect(beginning.commands.get('a')?.order?.epoch).toBe(wallClockToEpoch(wall) + 1_024);
  });

  it('continues with the newer restore if two controllers started concurrently', () => {
    const beginning = new Beginning();
    const { ring } = beginning;
    const other = beginning.newController();
    for (const [each, clock] of [
      [ring, wall],
      [other, wall + 1_000],
    ] as const) {
      beginning.step(each);
      beginning.answer(() => ({}), each);
      beginning.step(each, clock);
    }
    const newer = beginning.commands.get('a')?.order;
    const partitions = newer?.partitions ?? [];
    const created = { epoch: newer?.epoch ?? 0, partitions, loaded: 0, storeId: '' };
    beginning.answer((id) => (id === 'a' ? { made: created } : {}), ring);
    beginning.step(ring);
    expect(beginning.commands.get('b')?.order?.epoch).toBe(created.epoch);
    expect(created.epoch).toBeGreaterThan(wallClockToEpoch(wall) + 1_024);
  });

  it('starts only after every worker has reported that it has no data', () => {
    const beginning = new Beginning();
    beginning.fixture.dead('c', 1);
    expect(waited(beginning.step())).toBe('c to report their replicas');
    expect(beginning.commands.size).toBe(0);
  });

  it('waits and reports the reason if a worker cannot read the backup or the controller’s clock is behind', () => {
    const beginning = new Beginning();
    beginning.step();
    beginning.answer((id) => (id === 'b' ? { failed: 'There is no folder /backups.' } : {}));
    const step = beginning.step();
    expect(waited(step)).toMatch(/b reports: There is no folder/);
    expect(step).toMatchObject({
      failure: { message: expect.stringMatching(/^There is no folder/), permanent: false },
    });
    beginning.answer(() => ({}));
    expect(waited(beginning.step(undefined, wall - 3_600_000))).toMatch(/clock to be corrected/);
  });

  it('wrongly starts the cluster empty when the safety rule restored-before-ring is disabled', () => {
    disableRule('restored-before-ring');
    const beginning = new Beginning();
    beginning.step();
    beginning.answer(() => ({}));
    const step = beginning.step();
    expect(step).toMatchObject({ type: 'create' });
    if (step.type === 'create') expect(step.record.partitions[0]?.voters[0]?.storeId).toMatch(/^s[a-d]$/);
  });
});
