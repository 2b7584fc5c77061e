/**
 * In-memory Kubernetes API server with resource versions, conflicts, preconditions, server-side apply, and
 * watches with bookmarks and 410 Gone. It keeps the full change history, so that a test can serve stale state
 * to an operator.
 */
import {
  applyPatch,
  cloneJson,
  failure,
  isObject,
  mergePatch,
  sameJson,
  type ApiResponse,
  type StoredObject,
} from './fake-objects.js';
import { validateImmutableFields } from './fake-validation.js';
import { definitionCollection, pruned } from './fake-pruning.js';
import { parsePath, selects, type ObjectPath } from './fake-paths.js';

export interface FakeRequest {
  method: string;
  path: string;
  query: Record<string, string>;
  body?: unknown;
  contentType?: string;
}

export interface Change {
  type: 'ADDED' | 'MODIFIED' | 'DELETED';
  collection: string;
  object: StoredObject;
  version: number;
}

interface DeleteOptions {
  preconditions?: unknown;
  gracePeriodSeconds?: number;
  propagationPolicy?: string;
}

export type ChangeListener = (change: Change) => void;

const withoutGeneration = new Set([
  'configmaps',
  'leases',
  'events',
  'pods',
  'services',
  'nodes',
  'persistentvolumes',
  'persistentvolumeclaims',
]);
const withStatus = new Set([
  'statefulsets',
  'kvorumclusters',
  'kvorumaccesses',
  'pods',
  'persistentvolumeclaims',
  'poddisruptionbudgets',
]);

export class FakeApiServer {
  version = 1_000;
  /** Watches that start before this resource version get 410 Gone. */
  compactedBefore = 0;
  readonly changes: Change[] = [];
  /** Static documents by path, such as the service account issuer's public keys. */
  readonly documents = new Map<string, unknown>();
  /** Storage classes that do not support volume expansion. */
  readonly fixedClasses = new Set<string>();
  /** Admission control: returns why the creation of an object is forbidden, or '' to allow it. */
  admit: (resource: string, object: Record<string, unknown>) => string = () => '';
  private readonly objects = new Map<string, StoredObject>();
  private readonly appliedBy = new Map<string, unknown>();
  private readonly listeners = new Set<ChangeListener>();
  private uids = 0;

  constructor(readonly wall: () => number = () => Date.now()) {}

  listen(listener: ChangeListener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  handle(request: FakeRequest): ApiResponse {
    const document = this.documents.get(request.path);
    if (document !== undefined) return { status: 200, body: document };
    const path = parsePath(request.path);
    if (path === null) return failure(404, 'NotFound', 'the server could not find the requested resource');
    const { method } = request;
    if (method === 'GET')
      return path.name === null ? this.list(path, request.query) : this.get(path, path.name);
    if (method === 'POST' && path.name === null) return this.create(path, request);
    if (path.name === null) return failure(405, 'MethodNotAllowed', 'not on a collection');
    if (method === 'PUT') return this.replace(path, path.name, request.body);
    if (method === 'DELETE') return this.remove(path, path.name, request.body);
    if (method !== 'PATCH') return failure(405, 'MethodNotAllowed', `no ${method} here`);
    return request.contentType === 'application/apply-patch+yaml'
      ? this.apply(path, path.name, request)
      : this.patch(path, path.name, request);
  }

  all(collection: string): StoredObject[] {
    return [...this.objects.values()].filter((object) => this.collectionOf(object) === collection);
  }

  find(collection: string, name: string): StoredObject | undefined {
    return this.all(collection).find((object) => object.metadata.name === name);
  }

  /** Returns the objects of a collection as of a resource version. */
  stateAt(collection: string, version: number): StoredObject[] {
    const state = new Map<string, StoredObject>();
    for (const change of this.changes) {
      if (change.version > version || change.collection !== collection) continue;
      const key = change.object.metadata.name;
      if (change.type === 'DELETED') state.delete(key);
      else state.set(key, change.object);
    }
    return [...state.values()];
  }

  /** Updates an object without a resource version check, on behalf of a built-in Kubernetes controller. */
  update(object: StoredObject, change: (copy: StoredObject) => void): void {
    const key = [...this.objects].find(([, stored]) => stored.metadata.uid === object.metadata.uid)?.[0];
    const current = key === undefined ? undefined : this.objects.get(key);
    if (key === undefined || current === undefined) return;
    const copy = cloneJson(current);
    change(copy);
    this.store(key, this.collectionOf(current), current, copy);
  }

  /** Deletes an object immediately and cascades to the objects that it owns. */
  erase(object: StoredObject): void {
    const key = [...this.objects].find(([, stored]) => stored.metadata.uid === object.metadata.uid)?.[0];
    const current = key === undefined ? undefined : this.objects.get(key);
    if (key === undefined || current === undefined) return;
    this.objects.delete(key);
    this.appliedBy.delete(key);
    this.version += 1;
    const gone = cloneJson(current);
    gone.metadata.resourceVersion = String(this.version);
    this.notify('DELETED', this.collectionOf(current), gone);
    for (const other of this.ownedBy(current)) {
      if (other.kind === 'Pod') this.terminate(other, null);
      else this.erase(other);
    }
  }

  private ownedBy({ metadata }: StoredObject): StoredObject[] {
    return [...this.objects.values()].filter((other) =>
      other.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid),
    );
  }

  /** Returns the object as the installed CRD shows it. Reads do not change the stored object; writes do. */
  prune(object: StoredObject): StoredObject {
    const [, group = '', , resource = ''] = this.collectionOf(object).split('/');
    return pruned(object, this.objects.get(`${definitionCollection}  ${resource}.${group}`));
  }

  private collectionOf(object: StoredObject): string {
    return String(object.collection);
  }

  private key({ collection, namespace }: ObjectPath, name: string): string {
    return `${collection} ${namespace} ${name}`;
  }

  private get(path: ObjectPath, name: string): ApiResponse {
    const object = this.objects.get(this.key(path, name));
    return object === undefined
      ? this.notFound(path, name)
      : { status: 200, body: shown(this.prune(object)) };
  }

  private notFound({ resource }: ObjectPath, name: string): ApiResponse {
    return failure(404, 'NotFound', `${resource} "${name}" not found`, name);
  }

  private list(path: ObjectPath, query: Record<string, string>): ApiResponse {
    const items = [...this.objects]
      .filter(([key]) => key.startsWith(`${path.collection} ${path.namespace} `))
      .map(([, object]) => shown(this.prune(object)))
      .filter((object) => selects(query, object));
    return {
      status: 200,
      body: { kind: 'List', apiVersion: 'v1', metadata: { resourceVersion: String(this.version) }, items },
    };
  }

  private create(path: ObjectPath, { body, query }: FakeRequest): ApiResponse {
    if (!isObject(body)) return failure(400, 'BadRequest', 'the body is not an object');
    const { name } = body.metadata as { name?: string };
    if (name === undefined) return failure(422, 'Invalid', 'name is required');
    const rejection = this.admit(path.resource, body);
    if (rejection !== '') return failure(403, 'Forbidden', rejection, name);
    const key = this.key(path, name);
    if (this.objects.has(key)) {
      return failure(409, 'AlreadyExists', `${path.resource} "${name}" already exists`, name);
    }
    return { status: 201, body: query.dryRun === 'All' ? body : shown(this.insert(path, key, body)) };
  }

  private insert(path: ObjectPath, key: string, body: Record<string, unknown>): StoredObject {
    this.uids += 1;
    this.version += 1;
    const metadata = body.metadata as StoredObject['metadata'];
    const object = cloneJson({
      ...body,
      metadata: {
        ...metadata,
        ...(path.namespace === '' ? {} : { namespace: path.namespace }),
        uid: `uid-${this.uids}`,
        resourceVersion: String(this.version),
        creationTimestamp: new Date(this.wall()).toISOString().replace(/\.\d+Z$/, 'Z'),
        ...(withoutGeneration.has(path.resource) ? {} : { generation: 1 }),
      },
      collection: path.collection,
    }) as unknown as StoredObject;
    this.objects.set(key, object);
    this.notify('ADDED', path.collection, object);
    return object;
  }

  private replace(path: ObjectPath, name: string, body: unknown): ApiResponse {
    const key = this.key(path, name);
    const current = this.objects.get(key);
    if (current === undefined) return this.notFound(path, name);
    if (!isObject(body)) return failure(400, 'BadRequest', 'the body is not an object');
    const stale = this.staleness(current, body.metadata);
    if (stale !== null) return stale;
    const { uid, creationTimestamp, generation, namespace } = current.metadata;
    const kept = {
      uid,
      creationTimestamp,
      ...(generation === undefined ? {} : { generation }),
      ...(namespace === undefined ? {} : { namespace }),
    };
    const next = { ...body, metadata: { ...(body.metadata as object), ...kept } } as unknown as StoredObject;
    return this.write(path, key, current, next);
  }

  private patch(path: ObjectPath, name: string, { body, query }: FakeRequest): ApiResponse {
    const key = this.key(path, name);
    const current = this.objects.get(key);
    if (current === undefined) return this.notFound(path, name);
    const stale = this.staleness(current, isObject(body) ? body.metadata : undefined);
    if (stale !== null) return stale;
    const next = mergePatch(cloneJson(this.prune(current)), body) as StoredObject;
    if (query.fieldValidation === 'Strict' && !sameJson(next, this.prune(next)))
      return failure(422, 'Invalid', 'strict decoding error: unknown field', name);
    return this.write(path, key, current, next);
  }

  private apply(path: ObjectPath, name: string, { body, query }: FakeRequest): ApiResponse {
    if (query.fieldManager === undefined)
      return failure(400, 'BadRequest', 'fieldManager is required for apply patch');
    if (!isObject(body)) return failure(400, 'BadRequest', 'the body is not an object');
    const key = this.key(path, name);
    const current = this.objects.get(key);
    const { resourceVersion: _version, ...metadata } = body.metadata as Record<string, unknown>;
    const applied = { ...body, metadata };
    const manager = `${key} ${query.fieldManager}`;
    if (current === undefined) {
      if (_version !== undefined) return failure(409, 'Conflict', 'it does not exist', name);
      const rejection = this.admit(path.resource, applied);
      if (rejection !== '') return failure(403, 'Forbidden', rejection, name);
      const object = this.insert(path, key, applied);
      this.appliedBy.set(manager, cloneJson(applied));
      return { status: 201, body: shown(object) };
    }
    const stale = this.staleness(current, body.metadata);
    if (stale !== null) return stale;
    const next = applyPatch(cloneJson(current), this.appliedBy.get(manager), applied) as StoredObject;
    const respond = this.write(path, key, current, next);
    if (respond.status < 300) this.appliedBy.set(manager, cloneJson(applied));
    return respond;
  }

  private staleness(current: StoredObject, metadata: unknown): ApiResponse | null {
    const { resourceVersion, uid } = isObject(metadata) ? metadata : {};
    const { name } = current.metadata;
    const moved = resourceVersion !== undefined && resourceVersion !== current.metadata.resourceVersion;
    if (!moved && (uid === undefined || uid === current.metadata.uid)) return null;
    return failure(
      409,
      'Conflict',
      `Operation cannot be fulfilled on "${name}": the object has been modified`,
      name,
    );
  }

  private write(path: ObjectPath, key: string, current: StoredObject, next: StoredObject): ApiResponse {
    const { resource, subresource } = path;
    const proposed = cloneJson(next);
    if (subresource === 'status') {
      const only = { ...cloneJson(current), status: proposed.status };
      return this.stored(key, path, current, only);
    }
    if (withStatus.has(resource)) proposed.status = current.status;
    const problem = validateImmutableFields(resource, current, proposed, this.fixedClasses);
    if (problem !== null)
      return failure(problem.status, problem.reason, problem.message, current.metadata.name);
    return this.stored(key, path, current, proposed);
  }

  private stored(key: string, path: ObjectPath, current: StoredObject, next: StoredObject): ApiResponse {
    return { status: 200, body: shown(this.store(key, path.collection, current, next)) };
  }

  private store(key: string, collection: string, current: StoredObject, next: StoredObject): StoredObject {
    next = this.prune({ ...next, collection });
    next.metadata.resourceVersion = current.metadata.resourceVersion;
    if (sameJson(current, next)) return current;
    this.version += 1;
    next.metadata.resourceVersion = String(this.version);
    const { generation } = current.metadata;
    if (generation !== undefined) {
      next.metadata.generation = sameJson(this.prune(current).spec, next.spec) ? generation : generation + 1;
    }
    this.objects.set(key, next);
    this.notify('MODIFIED', collection, next);
    return next;
  }

  private remove(path: ObjectPath, name: string, body: unknown): ApiResponse {
    const current = this.objects.get(this.key(path, name));
    if (current === undefined) return this.notFound(path, name);
    const options = (isObject(body) ? body : {}) as DeleteOptions;
    const stale = this.staleness(current, options.preconditions);
    if (stale !== null) return stale;
    if (options.propagationPolicy === 'Orphan')
      for (const owned of this.ownedBy(current))
        this.update(owned, (copy) => delete copy.metadata.ownerReferences);
    if (current.kind === 'Pod') this.terminate(current, options.gracePeriodSeconds ?? null);
    else this.erase(current);
    return { status: 200, body: shown(current) };
  }

  /**
   * Starts the graceful deletion of a pod, which its kubelet completes. A grace period of 0 deletes it
   * immediately.
   */
  terminate(pod: StoredObject, gracePeriodSeconds: number | null): void {
    if (gracePeriodSeconds === 0) return this.erase(pod);
    if (pod.metadata.deletionTimestamp !== undefined) return;
    this.update(pod, (copy) => {
      const seconds = gracePeriodSeconds ?? 30;
      copy.metadata.deletionTimestamp = new Date(this.wall() + seconds * 1_000).toISOString();
      copy.metadata.deletionGracePeriodSeconds = seconds;
    });
  }

  private notify(type: Change['type'], collection: string, object: StoredObject): void {
    const change = { type, collection, object: cloneJson(object), version: this.version };
    this.changes.push(change);
    for (const listener of this.listeners) listener(change);
  }
}

/** Returns a copy of the object as sent to clients, without the internal `collection` field. */
export function shown(object: StoredObject): StoredObject {
  const copy = cloneJson(object);
  Reflect.deleteProperty(copy, 'collection');
  return copy;
}
