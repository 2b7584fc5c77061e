/**
 * Changes the access policy periodically during fault injection. Policy messages are lost, delayed and
 * duplicated, and controllers receive policies in any order. No worker may revert to an older policy, even
 * across restarts, and every worker must eventually enforce the latest. Every other policy revokes the access of the
 * applications to one prefix.
 */
import { createHash } from 'node:crypto';
import { accessVerbs } from '../../core/access/permissions.js';
import type { SerializedPolicy } from '../../core/protocol/messages/access-policy-message.js';
import type { PolicyStore } from '../../node/ports.js';
import { PolicyAuthorizer } from '../../node/rest/auth/policy-authorizer.js';
import { AuditLog } from '../../platform/access/audit-log.js';
import type { CompiledPolicy } from '../../platform/access/compiled-policy.js';
import { hashToken } from '../../platform/access/static-token.js';
import { guardedPrefixes, prefixes } from '../support/workloads/keys.js';
import type { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

const changeMsMax = 1_500;
const publishMsMax = 2_000;
const keptMsMax = 30;
/** The static token of all applications. */
export const applicationToken = `kv_${'a'.repeat(43)}`;

export class AccessChanges {
  private readonly random: Random;
  private latest = documentOf(0);
  private isOver = false;
  /** The policy persisted on each worker's disk. */
  private readonly kept = new Map<string, SerializedPolicy>();
  /** The policy version that each worker's current process enforces. */
  private readonly adopted = new Map<string, number>();
  private readonly authorizers = new WeakMap<WorkerRun, PolicyAuthorizer>();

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

  /** Returns the authorizer of a worker process, or null if this seed has no access policy. */
  authorizerOf(run: WorkerRun): PolicyAuthorizer | null {
    return this.authorizers.get(run) ?? null;
  }

  policyStoreOf(run: WorkerRun): PolicyStore | undefined {
    if (!this.world.profile.changesAccess) return undefined;
    const { scheduler } = this.world;
    const { node, process } = run;
    const found = this.kept.get(node.id) ?? null;
    let adopted = found?.version ?? 0;
    let busyUntil = 0;
    this.adopted.delete(node.id);
    const clocks = { wall: () => scheduler.now, now: () => scheduler.now };
    const authorizer = new PolicyAuthorizer({
      ...clocks,
      isInternal: () => false,
      audit: new AuditLog('none'),
    });
    authorizer.adopt(policyOf(adopted));
    this.authorizers.set(run, authorizer);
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
        authorizer.adopt(policyOf(version));
        if (node.run === run) this.adopted.set(node.id, version);
      },
    };
  }
}

function policyOf(version: number): CompiledPolicy {
  const allowed = version % 2 === 0 ? [prefixes.all, guardedPrefixes.revocable] : [prefixes.all];
  const rules = [{ keys: allowed.map((prefix) => `${prefix}*`), verbs: accessVerbs }];
  const subjects = [{ tokenSha256: hashToken(applicationToken) }];
  return { mode: 'enforce', issuers: [], grants: [{ name: 'applications', subjects, rules, limits: null }] };
}

function documentOf(version: number): SerializedPolicy {
  const body = new TextEncoder().encode(`rules ${version}`);
  return { version, hash: createHash('sha256').update(body).digest('hex'), body };
}
