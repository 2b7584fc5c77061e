/** Tests how the failure detector handles missed heartbeats from one worker and from all workers. */
import { describe, expect, it } from '@jest/globals';
import type { ControlEffect } from '../../../core/control/control-event.js';
import { FailureDetector } from '../../../core/control/workers/failure-detector.js';
import { WorkerDirectory, type WorkerRecord } from '../../../core/control/workers/worker-directory.js';
import { defaultLimits } from '../../../core/limits.js';

const { heartbeatTimeoutMs, tickIntervalMs } = defaultLimits;

class Watched {
  now = 0;
  private readonly effects: ControlEffect[] = [];
  private readonly workers = new WorkerDirectory();
  private readonly detector = new FailureDetector(defaultLimits, this.workers, (effect) =>
    this.effects.push(effect),
  );

  worker(id: string): WorkerRecord {
    const worker = this.workers.ensure(id, this.now);
    if (worker === undefined) throw new Error(`no ${id}`);
    return worker;
  }

  receiveHeartbeat(...ids: string[]): void {
    for (const id of ids) {
      this.worker(id).connected = true;
      this.detector.handleContact(this.worker(id), null, this.now);
    }
  }

  /** Advances time by `ms` with every probe timing out. Only the workers in `responsive` send heartbeats. */
  silence(ms: number, ...responsive: string[]): void {
    for (const end = this.now + ms; this.now < end; this.now += tickIntervalMs) {
      this.receiveHeartbeat(...responsive);
      this.detector.tick(this.now);
      for (const effect of this.effects.splice(0)) {
        if (effect.type === 'probe') this.detector.probed(effect.token, effect.worker, 'silent', this.now);
      }
    }
  }
}

function watched(...ids: string[]): Watched {
  const fixture = new Watched();
  fixture.receiveHeartbeat(...ids);
  fixture.silence(tickIntervalMs, ...ids);
  return fixture;
}

describe('the controller’s failure detector', () => {
  it('declares a worker dead without a grace period if only that worker misses its heartbeats', () => {
    const fixture = watched('a', 'b');
    fixture.silence(2 * heartbeatTimeoutMs, 'b');
    expect(fixture.worker('a')).toMatchObject({
      liveness: 'dead',
      lostBy: 'silence',
      graceUntil: -Infinity,
    });
  });

  it('gives workers extra time to reconnect if all of them miss their heartbeats at once', () => {
    const fixture = watched('a', 'b', 'c');
    fixture.silence(2 * heartbeatTimeoutMs);
    for (const id of ['a', 'b', 'c']) {
      expect(fixture.worker(id)).toMatchObject({ liveness: 'dead', graceUntil: Infinity });
    }
    fixture.receiveHeartbeat('b');
    const firstWordAt = fixture.now;
    const { graceUntil } = fixture.worker('a');
    expect(graceUntil).toBeGreaterThan(firstWordAt);
    expect(graceUntil).toBeLessThan(firstWordAt + 5_000);
    fixture.silence(500, 'b');
    fixture.receiveHeartbeat('c');
    expect(fixture.worker('a').graceUntil).toBe(graceUntil);
  });

  it('grants no grace period for a single worker failure that follows an outage of all workers', () => {
    const fixture = watched('a', 'b');
    fixture.silence(2 * heartbeatTimeoutMs);
    fixture.receiveHeartbeat('a', 'b');
    fixture.silence(2 * heartbeatTimeoutMs, 'b');
    expect(fixture.worker('a')).toMatchObject({ liveness: 'dead', graceUntil: -Infinity });
  });
});
