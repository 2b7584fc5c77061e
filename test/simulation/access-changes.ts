/**
 * Changes the access policy periodically during fault injection. Policy messages are lost, delayed and
 * duplicated, and controllers receive policies in any order. No worker may revert to an older policy, even
 * across restarts, and every worker must eventually enforce the latest.
 */
import { createHash } from 'node:crypto';
import type { SerializedPolicy } from '../../core/protocol/messages/access-policy-message.js';
import type { PolicyStore } from '../../node/ports.js';
import type { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

const changeMsMax = 1_500;
const publishMsMax = 2_000;
const keptMsMax = 30;

export class AccessChanges {
  private readonly random: Random;
  private latest = documentOf(0);
  private isOver = false;
  /** The policy persisted on each worker's disk. */
  private readonly kept = new Map<string, SerializedPolicy>();
  /** The policy version that each worker's current process enforces. */
  private readonly adopted = new Map<string, number>();

  constructor(private readonly world: World) {
    this.random = world.random.derive('access');
  }

  start(): void {
    if (!this.world.profile.changesAccess || this.isOver) return;
    this.latest = documentOf(this.latest.version + 1);
    this.world.coverage.count('access policy changed');
    for (const controller of this.world.controllers) {
      const document = this.latest;
      this.world.scheduler.schedule(this.random.between(0, publishMsMax), 'access policy published', () => {
        const { run } = controller;
        run?.process.enter(() => run.controller.accessChanged(document));
      });
    }
    this.world.scheduler.schedule(this.random.between(0, changeMsMax), 'access changes', () => this.start());
  }

  stop(): void {
    this.isOver = true;
  }

  /** Describes a worker that lacks the latest policy after changes have stopped, or returns undefined. */
  difference(): string | undefined {
    const { profile, controllers, nodes } = this.world;
    if (!profile.changesAccess) return undefined;
    for (const { run } of controllers) run?.process.enter(() => run.controller.accessChanged(this.latest));
    const behind = nodes.find(({ id }) => (this.adopted.get(id) ?? 0) < this.latest.version);
    return behind === undefined ? undefined : `${behind.id} has an outdated access policy`;
  }

  policyStoreOf(run: WorkerRun): PolicyStore | undefined {
    if (!this.world.profile.changesAccess) return undefined;
    const { scheduler } = this.world;
    const { node, process } = run;
    const found = this.kept.get(node.id) ?? null;
    let adopted = found?.version ?? 0;
    let busyUntil = 0;
    this.adopted.delete(node.id);
    return {
      stored: found,
      save: (copy, done) => {
        busyUntil = Math.max(scheduler.now, busyUntil) + this.random.between(0.1, keptMsMax);
        process.later(busyUntil - scheduler.now, 'access policy persisted', () => {
          // A superseded process writes to a different disk.
          if (node.run === run) this.kept.set(node.id, copy);
          done(true);
        });
      },
      adopt: ({ version }) => {
        if (version < adopted)
          throw new SimulationFailure(
            'access policy',
            `${node.id} reverted from version ${adopted} to ${version}`,
          );
        adopted = version;
        if (node.run === run) this.adopted.set(node.id, version);
      },
    };
  }
}

function documentOf(version: number): SerializedPolicy {
  const body = new TextEncoder().encode(`rules ${version}`);
  return { version, hash: createHash('sha256').update(body).digest('hex'), body };
}
