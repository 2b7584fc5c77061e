import { describe, expect, it } from '@jest/globals';
import { PlanningScheduler } from '../../../core/control/planning/planning-scheduler.js';
import { DegradationDetector } from '../../../core/control/workers/degradation-detector.js';
import { WorkerDirectory } from '../../../core/control/workers/worker-directory.js';
import { defaultLimits } from '../../../core/limits.js';

/** Delays in milliseconds. The key `a` is the disk of worker a, and `ab` its connection to worker b. */
type Delays = Record<string, number>;

class Cluster {
  readonly workers = new WorkerDirectory();
  now = 0;
  busy = '';
  private readonly detector = new DegradationDetector({
    limits: defaultLimits,
    workers: this.workers,
    role: { isActing: true },
    requests: { send: () => undefined },
    schedule: new PlanningScheduler(defaultLimits.heartbeatIntervalMs),
    logEvent: () => undefined,
  });

  constructor(ids = 'abcd') {
    for (const id of ids) Object.assign(this.worker(id), { liveness: 'alive', bootId: 'first' });
  }

  worker(id: string) {
    const worker = this.workers.ensure(id, this.now);
    if (worker === undefined) throw new Error('too many workers');
    return worker;
  }

  crash(id: string): void {
    Object.assign(this.worker(id), { liveness: 'dead', lostBy: 'refusal', missed: true });
  }

  /** Reports the delays for some time, and returns the degraded workers. */
  run(delays: Delays, forMs = 500): string[] {
    const delay = (ms = 1) => ({ medianMs: ms, maxMs: ms });
    const all = this.workers.all();
    for (const end = this.now + forMs; this.now < end; this.now += 500) {
      for (const worker of all) {
        const network = new Map(all.map(({ id }) => [id, delay(delays[worker.id + id])]));
        const busyMs = worker.id === this.busy ? 5_000 : 0;
        worker.health = {
          at: this.now,
          disk: delay(delays[worker.id]),
          network,
          isDiskStalled: false,
          busyMs: { disk: busyMs, network: busyMs },
        };
      }
      this.detector.tick(this.now);
    }
    return all.flatMap(({ id, degraded }) => (degraded === null ? [] : [`${id} ${degraded.suspect}`]));
  }
}

describe('the degradation detector', () => {
  it.each<[string, string, Delays, string[]]>([
    ['one slow disk', 'abcd', { b: 200 }, ['b disk']],
    ['a delay below the threshold', 'abcd', { b: 90, ab: 90 }, []],
    ['disks that are all slow', 'abcd', { a: 200, b: 600, c: 200, d: 200 }, []],
    ['a stalled disk among slow ones', 'abcd', { a: 200, b: 2_000, c: 200, d: 200 }, ['b disk']],
    ['a broken pair', 'abcd', { ab: 2_000 }, ['b network']],
    ['a broken pair among three workers', 'abc', { ab: 2_000 }, ['b network']],
    ['one worker with two slow connections', 'abcdefgh', { ga: 300, ha: 300 }, ['a network']],
    ['a split into two halves', 'abcd', { ac: 2_000, ad: 2_000, bc: 2_000, bd: 2_000 }, []],
    ['the only connection', 'ab', { ab: 2_000 }, []],
    ['two independent faults', 'abcde', { a: 200, bc: 2_000 }, ['a disk', 'c network']],
  ])('judges %s', (_name, ids, delays, expected) => {
    expect(new Cluster(ids).run(delays, 30_000)).toEqual(expected);
  });

  it('blames neither a busy worker nor its peers for moderate delays, but does for a stall', () => {
    const cluster = new Cluster('abcdefgh');
    cluster.busy = 'a';
    expect(cluster.run({ a: 400, ba: 400, ca: 400 })).toEqual([]);
    expect(cluster.run({ ba: 400 })).toEqual([]);
    expect(cluster.run({ a: 2_000 })).toEqual(['a disk']);
  });

  it('tolerates the full socket buffers of a busy worker for as long as a request may take', () => {
    const cluster = new Cluster();
    cluster.busy = 'a';
    expect(cluster.run({ ba: 3_000, ca: 3_000 })).toEqual([]);
    expect(cluster.run({ ba: 6_000, ca: 6_000 })).toEqual(['a network']);
  });

  it('finds a fault while another worker is down', () => {
    const cluster = new Cluster();
    cluster.crash('d');
    expect(cluster.run({ ad: 9e4, bd: 9e4, cd: 9e4, ab: 300 })).toEqual(['b network']);
  });

  it('returns a degraded worker to service if too few others remain', () => {
    const cluster = new Cluster('abc');
    expect(cluster.run({ a: 200 })).toEqual(['a disk']);
    cluster.crash('b');
    cluster.crash('c');
    expect(cluster.run({ a: 200 })).toEqual([]);
  });

  it.each<[string, Delays, string]>([
    ['abc', { b: 2_000 }, 'b disk'],
    ['abc', { ab: 2_000, cb: 2_000 }, 'b network'],
    ['abc', { a: 200, b: 2_000 }, 'b disk'],
    ['abc', { a: 200, bc: 2_000 }, 'c network'],
  ])('returns a worker of %s to service when another one has a worse fault: %j', (ids, delays, expected) => {
    const cluster = new Cluster(ids);
    cluster.run({ a: 2_000 });
    expect(cluster.run({})).toEqual(['a disk']);
    expect(cluster.run(delays)).toEqual([expected]);
  });

  it('finds a second isolated worker', () => {
    const cluster = new Cluster();
    const first = { ba: 9e3, ca: 9e3, da: 9e3 };
    cluster.run(first);
    expect(cluster.run({ ...first, cb: 9e3, db: 9e3 })).toEqual(['a network', 'b network']);
  });

  it('counts only the time with a fault toward a rebuild', () => {
    const cluster = new Cluster();
    for (let relapse = 0; relapse < 10; relapse += 1) {
      cluster.run({ a: 200 }, 1_000);
      cluster.run({}, 8_000);
    }
    expect(cluster.worker('a').isPersistentlyDegraded).toBe(false);
    cluster.run({ a: 200 }, 51_000);
    expect(cluster.worker('a').isPersistentlyDegraded).toBe(true);
  });

  it('ends the degraded state when a worker restarts after a power loss', () => {
    const cluster = new Cluster();
    expect(cluster.run({ ba: 500, ca: 500, da: 500 })).toEqual(['a network']);
    Object.assign(cluster.worker('a'), { lostBy: 'silence', bootId: 'second' });
    expect(cluster.run({})).toEqual([]);
  });

  it('finds a stalled disk during a graceful shutdown', () => {
    const cluster = new Cluster();
    cluster.worker('a').leaving = true;
    expect(cluster.run({ a: 2_000 })).toEqual(['a disk']);
  });

  it('finds a broken pair while the third worker is shutting down', () => {
    const cluster = new Cluster('abc');
    cluster.worker('c').leaving = true;
    expect(cluster.run({ ab: 2_000 })).toEqual(['b network']);
  });

  it('attributes a broken connection to the end that was just unreachable', () => {
    const cluster = new Cluster('abc');
    Object.assign(cluster.worker('a'), { liveness: 'dead', lostBy: 'silence', missed: true });
    cluster.run({ ca: 2_000 });
    cluster.worker('a').liveness = 'alive';
    expect(cluster.run({ ca: 2_000 })).toEqual(['a network']);
  });

  it('waits for further evidence before it blames one end of a connection that is only slow', () => {
    const [lossy, slowPair] = [new Cluster('abc'), new Cluster('abc')];
    for (const cluster of [lossy, slowPair]) {
      cluster.run({});
      expect(cluster.run({ ac: 300 }, 2_000)).toEqual([]);
    }
    expect(lossy.run({ ac: 300, ab: 300 })).toEqual(['a network']);
    expect(slowPair.run({ ac: 300 })).toEqual(['c network']);
  });

  it('does not compare a connection with those of a worker that has just started', () => {
    const cluster = new Cluster('abc');
    cluster.run({});
    cluster.worker('b').bootId = 'second';
    expect(cluster.run({ ac: 2_000 }, 3_000)).toEqual([]);
    expect(cluster.run({ ac: 2_000, ab: 2_000 }, 2_000)).toEqual(['a network']);
  });

  it('gives a restarted worker time to connect', () => {
    const cluster = new Cluster();
    cluster.run({});
    cluster.worker('a').bootId = 'second';
    const disconnected = { ba: 2_000, ca: 2_000, da: 2_000 };
    expect(cluster.run(disconnected, 3_000)).toEqual([]);
    expect(cluster.run(disconnected, 2_000)).toEqual(['a network']);
  });

  it('doubles the rejoin delay with each relapse, and resets it after five healthy minutes', () => {
    const cluster = new Cluster();
    const relapse = () => {
      cluster.run({ a: 200 });
      const healedAt = cluster.now;
      while (cluster.run({}).length > 0) expect(cluster.worker('a').isPersistentlyDegraded).toBe(false);
      return (cluster.now - healedAt) / 1_000;
    };
    expect(Array.from({ length: 7 }, relapse)).toEqual([10, 20, 40, 80, 160, 300, 300]);
    cluster.run({}, 300_000);
    expect(relapse()).toBe(10);
  });

  it.each([
    ['a crash', false],
    ['a graceful restart', true],
  ])('does not degrade a worker after %s, and delays its primaries only if it failed', (_name, leaving) => {
    const cluster = new Cluster();
    cluster.worker('a').leaving = leaving;
    cluster.crash('a');
    expect(cluster.run({ ba: 2_000, ca: 2_000, da: 2_000 })).toEqual([]);
    expect(cluster.worker('a').rejoinAt > cluster.now).toBe(!leaving);
  });
});
