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

  facts(id: string): WorkerRecord {
    const facts = this.workers.ensure(id, this.now);
    if (facts === undefined) throw new Error(`no ${id}`);
    return facts;
  }

  hear(...ids: string[]): void {
    for (const id of ids) {
      this.facts(id).connected = true;
      this.detector.handleContact(this.facts(id), null, this.now);
    }
  }

  /** Advances time by `ms` with every probe timing out. Only the workers in `heard` send heartbeats. */
  silence(ms: number, ...heard: string[]): void {
    for (const end = this.now + ms; this.now < end; this.now += tickIntervalMs) {
      this.hear(...heard);
      this.detector.tick(this.now);
      for (const effect of this.effects.splice(0)) {
        if (effect.type === 'probe') this.detector.probed(effect.token, effect.worker, 'silent', this.now);
      }
    }
  }
}

function watched(...ids: string[]): Watched {
  const scene = new Watched();
  scene.hear(...ids);
  scene.silence(tickIntervalMs, ...ids);
  return scene;
}

describe('missed heartbeats', () => {
  it('from a single worker get no grace period', () => {
    const scene = watched('a', 'b');
    scene.silence(2 * heartbeatTimeoutMs, 'b');
    expect(scene.facts('a')).toMatchObject({
      liveness: 'dead',
      lostBy: 'silence',
      graceUntil: -Infinity,
    });
  });

  it('from all workers get a grace period that ends shortly after the first one responds', () => {
    const scene = watched('a', 'b', 'c');
    scene.silence(2 * heartbeatTimeoutMs);
    for (const id of ['a', 'b', 'c']) {
      expect(scene.facts(id)).toMatchObject({ liveness: 'dead', graceUntil: Infinity });
    }
    scene.hear('b');
    const firstWordAt = scene.now;
    const { graceUntil } = scene.facts('a');
    expect(graceUntil).toBeGreaterThan(firstWordAt);
    expect(graceUntil).toBeLessThan(firstWordAt + 5_000);
    scene.silence(500, 'b');
    scene.hear('c');
    expect(scene.facts('a').graceUntil).toBe(graceUntil);
  });

  it('from a single worker get no grace period after a total outage has ended', () => {
    const scene = watched('a', 'b');
    scene.silence(2 * heartbeatTimeoutMs);
    scene.hear('a', 'b');
    scene.silence(2 * heartbeatTimeoutMs, 'b');
    expect(scene.facts('a')).toMatchObject({ liveness: 'dead', graceUntil: -Infinity });
  });
});
