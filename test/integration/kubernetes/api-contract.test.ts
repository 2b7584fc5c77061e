/**
 * Contract tests for the API server behavior that the operator relies on, using the production transport.
 *
 * @level full
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import type { ApiObject, ConfigMap, Lease } from '../../../operator/kubernetes/api/api-objects.js';
import {
  isNotFound,
  parseStatusDetails,
  type ApiResponse,
  type ContentType,
} from '../../../operator/kubernetes/api/api-transport.js';
import { ConfigMapRingStore } from '../../../operator/kubernetes/ring-store/config-map-ring-store.js';
import {
  desiredPodDisruptionBudget,
  desiredServices,
  desiredStatefulSet,
  type DesiredObject,
} from '../../../operator/kubernetes/objects/desired-objects.js';
import { LeaseElection } from '../../../operator/kubernetes/election/lease-election.js';
import { ListWatch } from '../../../operator/kubernetes/api/list-watch.js';
import { collectionPath, objectPath } from '../../../operator/kubernetes/api/resource-paths.js';
import { SystemTimers } from '../../../operator/system-timers.js';
import type { RingLoadOutcome, RingRevision, RingUpdateOutcome } from '../../../operator/ports.js';
import { buildRing } from '../../support/ring-builder.js';
import { buildCluster } from '../../support/cluster-builder.js';
import { targets, type Target } from './api-targets.js';
import { until } from '../../support/until.js';

// A generous timeout, so that a busy host does not fail the tests.
jest.setTimeout(120_000);

function versionOf(reply: ApiResponse): string {
  return reply.type === 'unanswered' ? '' : ((reply.body as ApiObject).metadata?.resourceVersion ?? '');
}

/** Removes the owner reference. The owner does not exist here, so the object would be garbage-collected. */
function withoutOwner(desired: DesiredObject): DesiredObject {
  const { metadata, ...rest } = desired.body as { metadata: Record<string, unknown> };
  const { ownerReferences: _owners, ...kept } = metadata;
  return { ...desired, body: { ...rest, metadata: kept } };
}

describe.each(targets)('API server contract ($name)', ({ open }) => {
  let target: Target;
  beforeAll(async () => {
    target = await open();
  });
  afterAll(() => target.close());

  const send = (
    method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE',
    path: string,
    body?: unknown,
    contentType?: ContentType,
  ) => {
    const query: Record<string, string> =
      method === 'GET' || method === 'DELETE' ? {} : { fieldManager: 'contract' };
    if (contentType === 'application/apply-patch+yaml') query.force = 'true';
    return target.transport.request({
      method,
      path,
      query,
      ...(body === undefined ? {} : { body }),
      ...(contentType === undefined ? {} : { contentType }),
    });
  };
  const configMap = (name: string, data: Record<string, string>, metadata: object = {}) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, ...metadata },
    data,
  });
  const mapPath = (name: string) => objectPath('configmaps', target.namespace, name);
  const maps = () => collectionPath('configmaps', target.namespace);

  it('the Kubernetes API server returns NotFound with the name of the missing object', async () => {
    const reply = await send('GET', mapPath('nowhere'));
    expect(isNotFound(reply, 'nowhere')).toBe(true);
    expect(isNotFound(reply, 'elsewhere')).toBe(false);
  });

  it('the Kubernetes API server rejects creating an object that already exists', async () => {
    expect((await send('POST', maps(), configMap('once', { a: '1' }))).type).toBe('done');
    const again = await send('POST', maps(), configMap('once', { a: '2' }));
    expect(again).toMatchObject({ type: 'refused', status: 409 });
    if (again.type === 'refused') expect(parseStatusDetails(again.body).reason).toBe('AlreadyExists');
  });

  it('the Kubernetes API server rejects an update with a stale resource version', async () => {
    const created = await send('POST', maps(), configMap('versions', { a: '1' }));
    const resourceVersion = versionOf(created);
    const next = await send(
      'PUT',
      mapPath('versions'),
      configMap('versions', { a: '2' }, { resourceVersion }),
    );
    expect(next.type).toBe('done');
    const stale = await send(
      'PUT',
      mapPath('versions'),
      configMap('versions', { a: '3' }, { resourceVersion }),
    );
    expect(stale).toMatchObject({ type: 'refused', status: 409 });
    if (stale.type === 'refused') expect(parseStatusDetails(stale.body).reason).toBe('Conflict');
    const now = await send('GET', mapPath('versions'));
    expect(now).toMatchObject({ body: { data: { a: '2' } } });
  });

  it('the Kubernetes API server checks the resource version of a merge patch, and removes fields set to null', async () => {
    const created = await send(
      'POST',
      maps(),
      configMap('patched', {}, { annotations: { turn: 'a', kept: 'b' } }),
    );
    const patch = (resourceVersion: string, turn: string | null) =>
      send(
        'PATCH',
        mapPath('patched'),
        { metadata: { resourceVersion, annotations: { turn } } },
        'application/merge-patch+json',
      );
    const first = await patch(versionOf(created), 'c');
    expect(first).toMatchObject({
      type: 'done',
      body: { metadata: { annotations: { turn: 'c', kept: 'b' } } },
    });
    expect(await patch(versionOf(created), 'd')).toMatchObject({ type: 'refused', status: 409 });
    const gone = await patch(versionOf(first), null);
    expect(gone.type === 'done' && (gone.body as ApiObject).metadata?.annotations).toEqual({ kept: 'b' });
  });

  it('the Kubernetes API server creates, updates and removes fields with server-side apply', async () => {
    const apply = (data: Record<string, string>, metadata: object = {}) =>
      send('PATCH', mapPath('applied'), configMap('applied', data, metadata), 'application/apply-patch+yaml');
    const created = await apply({ a: '1', b: '1' });
    expect(created).toMatchObject({ type: 'done', status: 201 });
    const same = await apply({ a: '1', b: '1' });
    expect(versionOf(same)).toBe(versionOf(created));
    const less = await apply({ a: '2' });
    expect(less.type === 'done' && (less.body as ConfigMap).data).toEqual({ a: '2' });
    expect(await apply({ a: '3' }, { resourceVersion: versionOf(created) })).toMatchObject({
      type: 'refused',
      status: 409,
    });
    expect((await apply({ a: '3' }, { resourceVersion: versionOf(less) })).type).toBe('done');
  });

  it('the Kubernetes API server deletes an object only if the preconditions match', async () => {
    const created = await send('POST', maps(), configMap('meant', {}));
    const remove = (preconditions: object) =>
      send('DELETE', mapPath('meant'), { apiVersion: 'v1', kind: 'DeleteOptions', preconditions });
    expect(await remove({ uid: 'another' })).toMatchObject({ type: 'refused', status: 409 });
    expect(await remove({ resourceVersion: '1' })).toMatchObject({ type: 'refused', status: 409 });
    const uid = created.type === 'done' ? (created.body as ApiObject).metadata?.uid : '';
    expect((await remove({ uid, resourceVersion: versionOf(created) })).type).toBe('done');
    expect(isNotFound(await send('GET', mapPath('meant')), 'meant')).toBe(true);
  });

  it('the Kubernetes API server accepts the operator’s manifests, but rejects a change to the volumeClaimTemplates of a StatefulSet', async () => {
    const cluster = buildCluster({}, target.namespace);
    const input = {
      replicas: 0,
      volumeSize: '1Gi',
      volumeClass: '',
      restore: null,
    };
    for (const { resource, name, body } of [
      ...desiredServices(cluster),
      desiredPodDisruptionBudget(cluster, ['kv-worker-0'], 1),
      desiredStatefulSet(cluster, input),
    ].map(withoutOwner)) {
      const path = objectPath(resource, target.namespace, name);
      expect(await send('PATCH', path, body, 'application/apply-patch+yaml')).toMatchObject({ status: 201 });
      const again = await send('PATCH', path, body, 'application/apply-patch+yaml');
      expect(again).toMatchObject({ status: 200 });
    }
    const set = (changed: object) => withoutOwner(desiredStatefulSet(cluster, { ...input, ...changed }));
    const { name, body } = set({ volumeSize: '2Gi' });
    const path = objectPath('statefulsets', target.namespace, name);
    const rejected = await send('PATCH', path, body, 'application/apply-patch+yaml');
    expect(rejected).toMatchObject({ type: 'refused', status: 422 });
    const more = await send('PATCH', path, set({ replicas: 1 }).body, 'application/apply-patch+yaml');
    expect(more).toMatchObject({
      type: 'done',
      body: { metadata: { generation: 2 }, spec: { replicas: 1 } },
    });
    await send('PATCH', path, set({}).body, 'application/apply-patch+yaml');
  });

  it('the Kubernetes API server sends create, update and delete events for objects that match a watch’s label selector', async () => {
    const seen = new Map<string, string | undefined>();
    const watch: ListWatch<ConfigMap> = new ListWatch<ConfigMap>({
      path: maps(),
      query: { labelSelector: 'watched=yes' },
      transport: target.transport,
      timers: new SystemTimers(),
      changed: () => {
        seen.clear();
        for (const map of watch.all()) seen.set(map.metadata?.name ?? '', map.data?.a);
      },
      failed: () => undefined,
    });
    watch.start();
    await until(() => watch.synced);
    const labels = { watched: 'yes' };
    await send('POST', maps(), configMap('seen', { a: '1' }, { labels }));
    await send('POST', maps(), configMap('unseen', { a: '1' }));
    await until(() => seen.get('seen') === '1');
    await send('PUT', mapPath('seen'), configMap('seen', { a: '2' }, { labels }));
    await until(() => seen.get('seen') === '2');
    expect([...seen.keys()]).toEqual(['seen']);
    await send('DELETE', mapPath('seen'));
    await until(() => seen.size === 0);
    watch.stop();
  });

  it('the Kubernetes API server returns 410 Gone for a watch from a compacted resource version', async () => {
    await send('POST', maps(), configMap('history', {}));
    const query = { resourceVersion: target.oldVersion(), allowWatchBookmarks: 'true' };
    const reported: string[] = [];
    let status = 0;
    const end = target.transport.watch(maps(), query, {
      event: ({ type, object }) => reported.push(`${type} ${(object as { code?: number }).code ?? ''}`),
      ended: (code) => (status = code),
    });
    await until(() => reported.length > 0 || status > 0);
    end();
    expect(reported[0] === 'ERROR 410' || status === 410).toBe(true);
  });

  it('the ring configuration can be stored in a ConfigMap and updated with compare-and-swap', async () => {
    const owner = await send('POST', maps(), configMap('owner', {}));
    const uid = owner.type === 'done' ? ((owner.body as ApiObject).metadata?.uid ?? '') : '';
    const store = new ConfigMapRingStore({
      transport: target.transport,
      namespace: target.namespace,
      name: 'kv-ring',
      labels: {},
      owner: { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid },
      timeoutMs: 5_000,
    });
    const notes = { life: 'l', epochsAbove: 0, homes: ['h'], stores: [] };
    const load = () => new Promise<RingLoadOutcome>((resolve) => store.load(resolve));
    const swap = (expected: RingRevision | null, version: number) =>
      new Promise<RingUpdateOutcome>((resolve) =>
        store.swap(expected, buildRing(version, 1, 'a'), notes, resolve),
      );
    expect(await load()).toEqual({ status: 'absent' });
    expect(await swap('12345', 1)).toEqual({ status: 'conflict' });
    const first = await swap(null, 1);
    if (first.status !== 'swapped') throw new Error(JSON.stringify(first));
    expect(await swap(null, 2)).toEqual({ status: 'conflict' });
    const second = await swap(first.revision, 2);
    expect(second.status).toBe('swapped');
    expect(await swap(first.revision, 3)).toEqual({ status: 'conflict' });
    const [once, again] = [await load(), await load()];
    expect(once).toMatchObject({ status: 'loaded', record: buildRing(2, 1, 'a'), notes });
    // An unchanged ring is returned as the same object, so that callers need not process it again.
    expect(again.status === 'loaded' && once.status === 'loaded' && again.record === once.record).toBe(true);
  });

  it('an operator that stops while it acquires the Lease releases it', async () => {
    const stops: Promise<void>[] = [];
    const ignore = () => undefined;
    const election: LeaseElection = new LeaseElection({
      transport: {
        watch: () => ignore,
        request: async (request) => {
          const response = await target.transport.request(request);
          if (request.method === 'POST') stops.push(election.stop());
          return response;
        },
      },
      timers: new SystemTimers(),
      ...{ namespace: target.namespace, name: 'stopping', labels: {}, identity: 'one' },
      ...{
        owner: () => null,
        unreachablePartitions: () => null,
        hasExited: () => Promise.resolve(false),
        watchHolder: () => ignore,
      },
      ...{ durationMs: 600_000, retryMs: 5_000, acquired: ignore, lost: ignore, following: ignore },
    });
    election.start();
    await until(() => stops.length > 0);
    await Promise.all(stops);
    const lease = await send('GET', objectPath('leases', target.namespace, 'stopping'));
    expect(lease).toMatchObject({ body: { spec: { holderIdentity: '' } } });
  });

  it('leader election with a Kubernetes Lease elects one leader, and another as soon as the Lease is released', async () => {
    const reported: string[] = [];
    const followers = new Set<string>();
    const elections = ['one', 'two'].map(
      (identity) =>
        new LeaseElection({
          transport: target.transport,
          timers: new SystemTimers(),
          namespace: target.namespace,
          name: 'kv-operator',
          labels: {},
          owner: () => null,
          identity,
          unreachablePartitions: () => null,
          hasExited: () => Promise.resolve(false),
          watchHolder: () => () => undefined,
          durationMs: 600_000,
          // This is also the timeout of each request.
          retryMs: 5_000,
          acquired: () => reported.push(identity),
          lost: () => reported.push(`${identity} lost`),
          following: () => followers.add(identity),
        }),
    );
    for (const election of elections) election.start();
    await until(() => reported.length > 0 && followers.size > 0);
    expect(reported).toHaveLength(1);
    // Changes the resource version, as a renewal does whose response has not arrived yet.
    const path = objectPath('leases', target.namespace, 'kv-operator');
    await until('a renewal of the Lease', async () => {
      const current = await send('GET', path);
      if (current.type !== 'done') return false;
      const held = current.body as Lease;
      const body = { ...held, spec: { ...held.spec, leaseDurationSeconds: 601 } };
      return (await target.transport.request({ method: 'PUT', path, body })).type === 'done';
    });
    await elections.find((election) => election.isActive)?.stop();
    expect(await send('GET', path)).not.toMatchObject({ body: { spec: { holderIdentity: reported[0] } } });
    await until(() => reported.length > 1);
    const lease = await send('GET', path);
    expect(lease.type === 'done' && (lease.body as Lease).spec?.holderIdentity).toBe(reported[1]);
    for (const election of elections) await election.stop();
  });
});
