/**
 * Reconciles the access policy: compiles the KvorumAccess objects and distributes the result to workers. It
 * runs in its own loop, separate from the other reconcilers, so that they never delay a revocation.
 *
 *   objects, public keys --> policy --> its version, in the KvorumCluster status --> workers
 *
 * The version is written by compare-and-swap before the policy is published, so two operators never assign
 * the same version to different policies. It is higher than any version that the workers have, so that they
 * accept the policy of a cluster that was recreated on existing volumes.
 *
 * While an outdated CRD prevents status writes, the version is chosen without compare-and-swap, so that
 * revocations still take effect. If two operators then choose the same version, the active one increases it.
 */
import { createHash } from 'node:crypto';
import type { SerializedPolicy } from '../../../core/protocol/messages/access-policy-message.js';
import { isEpochInRange } from '../../../core/ring/epoch-bounds.js';
import type { AuthMode } from '../../../platform/access/auth-mode.js';
import type { TokenIssuer } from '../../../platform/access/jwt-verifier.js';
import { isTerminating, nameOf, uidOf, type ApiObject } from '../api/api-objects.js';
import {
  describeApiFailure,
  hasErrorStatus,
  type ApiResponse,
  type ClusterContext,
} from '../api/api-transport.js';
import type { Resource } from '../api/resource-paths.js';
import type { ClusterResourceProvider, ClusterResource } from '../cluster-resource-provider.js';
import type { ClusterWatches } from '../cluster-watches.js';
import type { ControllerHost } from '../controller-host.js';
import { parseKvorumCluster } from '../objects/cluster-spec.js';
import { patchStatus } from '../object-requests.js';
import { isSameStatus } from '../plans/plan-status.js';
import {
  buildAccessStatus,
  parseAccessStatus,
  countEnforcingWorkers,
  PolicyVersionTracker,
  type ClusterAccessStatus,
} from './access-status.js';
import {
  listOidcClaims,
  compileAccessPolicy,
  belongsToCluster,
  parseAccessObjects,
  type ParsedAccessObjects,
} from './compile-policy.js';
import { IssuerKeyFetcher, type IssuerKeyFetcherOptions } from './issuer-keys.js';
import { reconcileErrorFields } from '../reconcile-loop.js';
import { asObject } from '../objects/untrusted-fields.js';
import { ReconcileScheduler } from '../reconcile-scheduler.js';

export interface AccessReconcilerOptions extends ClusterContext {
  fetchPublic: IssuerKeyFetcherOptions['fetchPublic'];
  source: Pick<ClusterResourceProvider, 'current' | 'writeStatus'>;
  watches: Pick<ClusterWatches, 'accesses'>;
  /**
   * Returns the `metadata.generation` of the installed KvorumAccess CRD, so that the caller can detect CRD
   * changes. `listedAt` is the time at which the caller listed the KvorumAccess objects. Returns null if that
   * list may be incomplete, because the API server omits fields that an outdated CRD does not define.
   */
  schemaVersion: (listedAt: number) => number | null;
  host: Pick<ControllerHost, 'publishAccess' | 'reportedPolicies'>;
}

interface Version {
  uid: string;
  version: number;
  hash: string;
}

const idleMs = 1_000;
const debounceMs = 5;
const retryMs = 100;

export class AccessReconciler {
  private readonly scheduler: ReconcileScheduler;
  private readonly keys: IssuerKeyFetcher;
  private readonly versions = new PolicyVersionTracker();
  /**
   * The access policy version that this operator last wrote to the KvorumCluster status. It is kept because
   * the watch cache may still show an older status.
   */
  private written: Version = { uid: '', version: 0, hash: '' };

  constructor(private readonly options: AccessReconcilerOptions) {
    this.scheduler = new ReconcileScheduler(options.timers, () => this.reconcileOnce());
    this.keys = new IssuerKeyFetcher({ ...options, changed: () => this.changed() });
  }

  start(): void {
    // Cached keys and objects can predate a revocation that another operator has published.
    const { accesses } = this.options.watches;
    this.keys.reset();
    accesses.invalidate();
    accesses.relist();
    this.scheduler.start();
  }

  stop(): void {
    this.scheduler.stop();
  }

  changed(): void {
    this.scheduler.wake(debounceMs);
  }

  /** Runs one reconciliation, and returns the delay until the next one, in milliseconds. */
  private async reconcileOnce(): Promise<number> {
    try {
      return (await this.publishPolicy()) ? idleMs : retryMs;
    } catch (error) {
      this.options.warn('reconciliation failed', reconcileErrorFields('kvorumaccesses', error));
      return idleMs;
    }
  }

  /**
   * Compiles the access policy, sends it to the workers, and updates the statuses of the KvorumCluster and
   * KvorumAccess objects. Returns false if a step failed and should be retried soon.
   */
  private async publishPolicy(): Promise<boolean> {
    const { source, watches, cluster: name, host, schemaVersion } = this.options;
    const cluster = source.current();
    if (cluster === null || isTerminating(cluster.object)) return true;
    const { auth: mode, tls, audit } = parseKvorumCluster(cluster.object, null).spec;
    // Unlike those of `auth` and `tls`, the default of `audit` is not its strictest value.
    const modes = { auth: mode, tls, audit: audit ?? (cluster.isComplete ? undefined : 'all') };

    const isListed = watches.accesses.isListedUnder(schemaVersion);
    const objects = isListed ? watches.accesses.all().filter((object) => belongsToCluster(name, object)) : [];
    const accessObjects = parseAccessObjects(objects);
    let body = compileAccessPolicy({ ...modes, auth: 'disabled' }, accessObjects, []);
    let problem = '';
    let known: TokenIssuer[] = [];
    if (mode !== 'disabled') {
      const before = statusOf(cluster);
      const claims = listOidcClaims(accessObjects.grants);
      const { issuers, problems, isKnown } = this.keys.get(claims, before.issuers ?? []);
      known = issuers;
      // An incomplete policy locks out authorized clients, so workers keep theirs. The exception is a switch
      // to `enforce`: it must not depend on a list request that keeps failing.
      const mustEnforce = mode === 'enforce' && before.mode !== undefined && before.mode !== mode;
      if (!isKnown || (!isListed && !(mustEnforce && watches.accesses.problem !== '')))
        return this.reportListFailure(cluster);
      body = compileAccessPolicy(modes, accessObjects, issuers);
      problem = [...problems]
        .map(([issuer, reason]) => `${issuer || 'ServiceAccounts'}: ${reason}`)
        .join('; ');
    }
    const document = await this.assignVersion(cluster, mode, Buffer.from(body), known);
    if (document === null || !this.scheduler.isStarted) return false;
    host.publishAccess(document);
    const isUpdated = await this.updateClusterStatus(cluster, mode, document, problem, known);
    return (await this.updateObjectStatuses(objects, mode, accessObjects, document.version)) && isUpdated;
  }

  /**
   * Returns the compiled access policy `body` with a version number. If the policy has changed or conflicts
   * with a version that a worker reports, a higher version is chosen and written to the KvorumCluster status.
   * Returns null if that write fails.
   */
  private async assignVersion(
    cluster: ClusterResource,
    mode: AuthMode,
    body: Uint8Array,
    issuers: readonly TokenIssuer[],
  ): Promise<SerializedPolicy | null> {
    const hash = createHash('sha256').update(body).digest('hex');
    const latestVersion = this.latestVersion(cluster);
    const reported = this.options.host.reportedPolicies().flatMap(({ access }) => access ?? []);
    const wall = this.options.timers.wall();
    const plausible = reported.filter(({ version }) => isEpochInRange(version, latestVersion.version, wall));
    const highest = Math.max(0, ...plausible.map(({ version }) => version));
    const isConsistent = plausible.every((one) => one.version < latestVersion.version || one.hash === hash);
    if (latestVersion.hash === hash && highest <= latestVersion.version && isConsistent)
      return { version: latestVersion.version, hash, body };
    const version = Math.max(latestVersion.version, highest) + 1;
    const known = issuers.length === 0 ? {} : { issuers };
    const access = { mode, version, hash, enforcedBy: '', message: '', ...known };
    if (!(await this.writeAccess(cluster, access))) return null;
    this.written = { uid: uidOf(cluster.object), version, hash };
    this.options.info('access policy changed', { version: String(version), mode });
    return { version, hash, body };
  }

  private latestVersion(cluster: ClusterResource): Version {
    const uid = uidOf(cluster.object);
    const { version = 0, hash = '' } = statusOf(cluster);
    const { written } = this;
    return written.uid === uid && written.version >= version ? written : { uid, version, hash };
  }

  /**
   * Reports in the KvorumCluster status that listing the KvorumAccess objects fails. Until a list request
   * succeeds, running workers keep their access policy, and newly started workers reject all clients.
   */
  private async reportListFailure(cluster: ClusterResource): Promise<boolean> {
    const { problem } = this.options.watches.accesses;
    const message = `KvorumAccess objects cannot be listed: ${problem}`;
    if (problem === '' || statusOf(cluster).message === message) return true;
    return this.writeAccess(cluster, { message });
  }

  private async updateClusterStatus(
    cluster: ClusterResource,
    mode: AuthMode,
    { version, hash }: SerializedPolicy,
    message: string,
    issuers: readonly TokenIssuer[],
  ): Promise<boolean> {
    const { text } = countEnforcingWorkers(this.options.host.reportedPolicies(), version);
    // Propagation is not reported while authentication is disabled.
    const access = { mode, version, hash, enforcedBy: mode === 'disabled' ? '' : text, message };
    const { issuers: _issuers, ...before } = statusOf(cluster);
    if (isSameStatus(access, before)) return true;
    // The issuers are missing if the version was chosen while status writes were suspended.
    return this.writeAccess(cluster, before.hash === hash ? access : { ...access, issuers });
  }

  private async updateObjectStatuses(
    objects: readonly ApiObject[],
    mode: AuthMode,
    { rejected }: ParsedAccessObjects,
    version: number,
  ): Promise<boolean> {
    const { host, timers } = this.options;
    this.versions.keepOnly(objects);
    let isDone = true;
    for (const object of objects) {
      const enforced = countEnforcingWorkers(host.reportedPolicies(), this.versions.of(object, version));
      const problem = rejected.get(nameOf(object)) ?? '';
      const status = buildAccessStatus(object, { mode, problem, enforced, wallMs: timers.wall() });
      if (isSameStatus(status, asObject(object).status)) continue;
      if (!this.scheduler.isStarted) return false;
      const response = await patchStatus(this.options, 'kvorumaccesses', nameOf(object), { status });
      isDone = this.isWritten(response, 'kvorumaccesses', nameOf(object)) && isDone;
    }
    return isDone;
  }

  /**
   * Patches `status.access` of the KvorumCluster, and returns whether that succeeded. If status writes are
   * suspended, for example because the CRD is outdated, writes nothing and returns true.
   */
  private async writeAccess(cluster: ClusterResource, access: object): Promise<boolean> {
    const { object, isSuspended } = cluster;
    if (isSuspended) return true;
    const response = await this.options.source.writeStatus(object, { access });
    return this.isWritten(response, 'kvorumclusters', nameOf(object));
  }

  private isWritten(response: ApiResponse, resource: Resource, name: string): boolean {
    if (response.type === 'done') return true;
    const reason = describeApiFailure(response);
    // A 404 or 409 only means that the watch cache is stale.
    if (!hasErrorStatus(response, 404, 409))
      this.options.warn('cannot write the access policy status', { resource, name, reason });
    return false;
  }
}

function statusOf({ object }: ClusterResource): Partial<ClusterAccessStatus> {
  return parseAccessStatus(asObject(object).status) ?? {};
}
