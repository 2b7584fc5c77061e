/**
 * Manages the TLS certificate that the workers present to clients on Kubernetes.
 *
 * The administrator can provide the certificate, or have cert-manager issue it. Otherwise, the operator signs
 * it with the cluster's own CA, whose private key the workers never receive. The workers mount the
 * certificate from a Secret. Clients get the CA certificates from a ConfigMap.
 *
 * The CA and its ConfigMap have no owner, so that they outlive the KvorumCluster as the volumes do, and
 * running clients still trust a reinstalled cluster.
 */
import { X509Certificate } from 'node:crypto';
import {
  isCaDueForRenewal,
  isValidCa,
  issueCertificate,
  createCa,
  type CertificateWithKey,
} from '../../platform/tls/built-in-ca.js';
import { servingCertificateProblem } from '../../platform/tls/server-certificate.js';
import { caBundleField } from '../../platform/ca-conventions.js';
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { ApiObject, ConfigMap, Metadata, Secret } from './api/api-objects.js';
import {
  describeApiFailure,
  hasErrorStatus,
  isNotFound,
  isPermanentFailure,
  serverSideApplyRequest,
  type ApiResponse,
  type ClusterContext,
} from './api/api-transport.js';
import { objectPath, type Resource } from './api/resource-paths.js';
import { CaCopies, requestedCaCopies } from './ca-copies.js';
import { certificateHosts, certificateRequest } from './objects/certificate-request.js';
import { clusterIdOf, metadataOwnedByCluster, type KvorumCluster } from './objects/cluster-spec.js';
import { clusterObjectNames, commonLabels } from './objects/object-names.js';
import { chainRoot, isSignedByBundle } from './objects/provided-certificate.js';
import { getObject, saveObject } from './object-requests.js';
import {
  isRotating,
  planCaRotation,
  planProvidedCertificate,
  type CaRotationStep,
  type ServingState,
} from './plans/plan-ca-rotation.js';

export interface ServingCertificateOptions extends ClusterContext {
  /** Returns the KvorumAccess objects in the namespace, which can request copies of the CA certificates. */
  accesses: () => readonly ApiObject[];
  emit: ClusterEventSink;
}

const recheckMs = 10_000;
/** Time after which applying a Certificate continues in the background, because cert-manager's webhook may hang. */
const maxWaitMs = 1_000;
const fields = { cert: 'tls.crt', key: 'tls.key', ca: caBundleField } as const;
/** Annotation on the serving certificate's Secret that stores `ServingState.publishedAt`. */
const publishedAnnotation = 'kvorum.dev/ca-published-at';

/** The reason and message of the event for each step of a CA rotation. */
const rotationEvents = {
  add: ['CARotationStarted', 'Published the new CA certificate in addition to the previous one'],
  switch: ['CARotationSwitched', 'Replaced the serving certificate with one that the new CA has signed'],
  remove: ['CARotationCompleted', 'Removed the previous CA certificate'],
} as const;

/** A Kubernetes API request failed in a way that a retry may fix. The error has no message after a conflict. */
class TransientError extends Error {}
/** A permanent failure that an administrator must fix. The message describes the problem. */
class PermanentError extends Error {}

type Data = Record<string, string>;
interface StoredObject {
  data: Data;
  metadata: Metadata;
}

export class ServingCertificate {
  /** Why there is no usable certificate; '' if there is one or none is needed. */
  problem = '';
  /** The cert-manager Certificate that was last applied, and the last failure to apply it, or ''. */
  private readonly request = { isPending: false, applied: '', failure: '' };
  private checkedAt = -Infinity;
  private checkedInputs = '';
  private loggedSerial = '';
  /** The last certificate for which `CAMismatch` was reported. */
  private mismatchedCert = '';
  private readonly copies: CaCopies;

  constructor(private readonly options: ServingCertificateOptions) {
    this.copies = new CaCopies(options);
  }

  /** Creates or renews the serving certificate as needed, and updates `problem`. Returns false after a conflict. */
  async reconcile(cluster: KvorumCluster): Promise<boolean> {
    const { timers } = this.options;
    const { uid, spec } = cluster;
    const isNeeded = cluster.spec.tls !== 'none';
    const copies = requestedCaCopies(cluster, this.options.accesses());
    const inputs = JSON.stringify([
      uid,
      isNeeded,
      spec.issuer,
      certificateHosts(cluster),
      spec.caSecretName,
      spec.tlsSecretName,
      copies,
    ]);
    if (inputs === this.checkedInputs && timers.now() - this.checkedAt < recheckMs) return true;
    try {
      // Issue a certificate even while clients use plaintext, so that enabling TLS later need not wait for
      // one.
      this.logCertificate(await this.issue(cluster));
      this.problem = '';
    } catch (error) {
      if (error instanceof TransientError) {
        if (this.checkedInputs === inputs || !isNeeded) return true;
        // A server error or timeout can last, and must neither go unreported nor delay failover.
        this.problem = error.message;
        return error.message !== '';
      }
      // Other errors come from input: a malformed Secret, or a name that a certificate cannot contain.
      const reason =
        error instanceof PermanentError ? error.message : `Invalid certificate: ${String(error)}`;
      if (isNeeded && reason !== this.problem) this.options.warn('no usable serving certificate', { reason });
      this.problem = isNeeded ? reason : '';
    }
    this.checkedAt = timers.now();
    this.checkedInputs = inputs;
    return true;
  }

  private logCertificate(cert: string): void {
    const { serialNumber, validTo } = new X509Certificate(cert);
    if (serialNumber === this.loggedSerial) return;
    this.loggedSerial = serialNumber;
    this.options.info('serving certificate ready', { serialNumber, validTo });
  }

  /** Returns the serving certificate as PEM, after updating it from the configured source. */
  private issue(cluster: KvorumCluster): Promise<string> {
    const { tlsSecretName, issuer } = cluster.spec;
    if (tlsSecretName !== '') return this.copyProvidedCertificate(cluster);
    return issuer === null ? this.issueWithBuiltInCa(cluster) : this.issueWithCertManager(cluster);
  }

  /**
   * Copies the Secret that `spec.clients.tlsSecretName` specifies to the one that the workers mount. A change
   * of the name therefore needs no restart, and an invalid certificate never reaches the workers.
   */
  private async copyProvidedCertificate(cluster: KvorumCluster): Promise<string> {
    const { tlsSecretName: name, caOverlapMs: overlapMs } = cluster.spec;
    const now = this.options.timers.wall();
    const stored = await this.read('secrets', name);
    const { cert, key, bundle } = parseServingState(stored);
    const secret = `Secret ${name} (spec.clients.tlsSecretName)`;
    if (stored === null) throw new PermanentError(`${secret} does not exist`);
    const problem = servingCertificateProblem({ cert, key }, now);
    if (problem !== '') throw new PermanentError(`${secret} has no usable tls.crt and tls.key: ${problem}`);
    const provided = { cert, key, bundle: bundle === '' ? chainRoot(cert) : bundle };
    if (provided.bundle === '') await this.checkPublishedCa(cluster, cert);
    if (name !== clusterObjectNames(cluster.name).tls) {
      const plan = (serving: ServingState) => planProvidedCertificate(provided, { serving, overlapMs, now });
      return this.advance(cluster, plan, () => provided);
    }
    // The workers mount this Secret directly, and the operator must not become its owner.
    if (provided.bundle !== '') await this.publish(cluster, provided.bundle);
    return cert;
  }

  private async issueWithBuiltInCa(cluster: KvorumCluster): Promise<string> {
    const { caSecretName, caOverlapMs: overlapMs } = cluster.spec;
    const now = this.options.timers.wall();
    const hosts = certificateHosts(cluster);
    const authority = await (caSecretName === '' ? this.ensureOwnCa(cluster) : this.readCa(caSecretName));
    const plan = (serving: ServingState) => planCaRotation({ authority, serving, hosts, overlapMs, now });
    return this.advance(cluster, plan, () => issueCertificate(authority, hosts, now));
  }

  /** Performs the next step of a renewal or CA rotation, if one is due. Returns the certificate as PEM. */
  private async advance(
    cluster: KvorumCluster,
    plan: (serving: ServingState) => CaRotationStep | null,
    nextCertificate: () => CertificateWithKey,
  ): Promise<string> {
    let stored = await this.read('secrets', clusterObjectNames(cluster.name).tls);
    let serving = parseServingState(stored);
    const step = plan(serving);
    if (step !== null) {
      const { type, bundle } = step;
      const pair = type === 'renew' || type === 'switch' ? nextCertificate() : serving;
      serving = { ...pair, bundle, publishedAt: null };
      stored = await this.saveServingState(cluster, stored, serving);
      if (type !== 'renew') this.options.emit('Normal', rotationEvents[type][0], rotationEvents[type][1]);
    }
    const isPublished = serving.bundle !== '' && (await this.publish(cluster, serving.bundle));
    if (isPublished && serving.publishedAt === null && isRotating(serving))
      await this.saveServingState(cluster, stored, { ...serving, publishedAt: this.options.timers.wall() });
    return serving.cert;
  }

  /** Returns the cluster's own CA. Replaces it if it is missing, invalid or about to expire. */
  private async ensureOwnCa(cluster: KvorumCluster): Promise<CertificateWithKey> {
    const { tlsAuthority: name } = clusterObjectNames(cluster.name);
    const now = this.options.timers.wall();
    const stored = await this.read('secrets', name);
    const found = parseKeyPair(stored);
    if (!isCaDueForRenewal(found, now)) return found;
    // The time makes the name unique, because some clients select a CA from a bundle by name.
    const ca = createCa(`Kvorum ${Math.floor(now / 1_000)} ${clusterIdOf(cluster)}`, now);
    await this.write('secrets', stored, retainedMetadata(cluster, name), tlsSecret(ca));
    return ca;
  }

  /** Returns the CA in the Secret that `spec.clients.caSecretName` specifies. */
  private async readCa(name: string): Promise<CertificateWithKey> {
    const stored = await this.read('secrets', name);
    if (stored === null)
      throw new PermanentError(`Secret ${name} (spec.clients.caSecretName) does not exist`);
    const ca = parseKeyPair(stored);
    if (isValidCa(ca, this.options.timers.wall())) return ca;
    throw new PermanentError(
      `Secret ${name} (spec.clients.caSecretName) must contain an unexpired, self-signed CA certificate in ` +
        `${fields.cert} and its private key in ${fields.key}`,
    );
  }

  private saveServingState(
    cluster: KvorumCluster,
    before: StoredObject | null,
    state: ServingState,
  ): Promise<StoredObject> {
    const { publishedAt, bundle } = state;
    const time = publishedAt === null ? undefined : new Date(publishedAt).toISOString();
    const annotations = { [publishedAnnotation]: time };
    const metadata = metadataOwnedByCluster(cluster, clusterObjectNames(cluster.name).tls);
    return this.write('secrets', before, { ...metadata, annotations }, tlsSecret(state, bundle));
  }

  /** Applies the cert-manager Certificate and returns the issued certificate as PEM. */
  private async issueWithCertManager(cluster: KvorumCluster): Promise<string> {
    const { tls } = clusterObjectNames(cluster.name);
    if (!this.request.isPending) {
      await new Promise<void>((resolve, reject) => {
        const cancel = this.options.timers.after(maxWaitMs, resolve);
        this.applyCertificate(cluster, tls).finally(cancel).then(resolve, reject);
      });
    }
    if (this.request.failure !== '') throw new PermanentError(this.request.failure);
    const stored = await this.read('secrets', tls);
    const cert = secretField(stored, fields.cert);
    if (cert === '') throw new PermanentError(`Waiting for cert-manager to issue Secret ${tls}`);
    const problem = servingCertificateProblem(parseKeyPair(stored), this.options.timers.wall());
    if (problem !== '')
      throw new PermanentError(`Secret ${tls} has no usable tls.crt and tls.key: ${problem}`);
    // A publicly trusted issuer provides no CA certificate.
    const bundle = secretField(stored, fields.ca);
    await (bundle === '' ? this.checkPublishedCa(cluster, cert) : this.publish(cluster, bundle));
    return cert;
  }

  /** Records the outcome in `request`. A transient failure to apply an unchanged Certificate is harmless. */
  private async applyCertificate(cluster: KvorumCluster, name: string): Promise<void> {
    const { request, options } = this;
    const body = certificateRequest(cluster);
    const apply = serverSideApplyRequest(objectPath('certificates', cluster.namespace, name), body);
    request.isPending = true;
    const response = await options.transport.request(apply).finally(() => (request.isPending = false));
    request.failure = '';
    if (response.type === 'done') request.applied = JSON.stringify(body);
    else if (isPermanentFailure(response) || request.applied !== JSON.stringify(body))
      request.failure = `Certificate ${name}: ${describeApiFailure(response)}`;
  }

  /** Warns if the CA bundle that clients still mount cannot verify `cert`, whose Secret contains no CA. */
  private async checkPublishedCa(cluster: KvorumCluster, cert: string): Promise<void> {
    const { ca: name } = clusterObjectNames(cluster.name);
    const bundle = (await this.read('configmaps', name))?.data[fields.ca] ?? '';
    if (bundle === '' || cert === this.mismatchedCert || isSignedByBundle(cert, bundle)) return;
    this.mismatchedCert = cert;
    const problem = `No CA in ConfigMap ${name} has signed the serving certificate, so clients that mount it fail`;
    this.options.emit('Warning', 'CAMismatch', `${problem}. Add ${fields.ca} to the certificate's Secret`);
  }

  /** Writes the CA certificates to their ConfigMap and its copies. Returns false if a copy needs a retry. */
  private async publish(cluster: KvorumCluster, bundle: string): Promise<boolean> {
    const { ca: name } = clusterObjectNames(cluster.name);
    const stored = await this.read('configmaps', name);
    if (stored?.data[fields.ca] !== bundle) {
      const body = { apiVersion: 'v1', kind: 'ConfigMap', data: { [fields.ca]: bundle } };
      await this.write('configmaps', stored, retainedMetadata(cluster, name), body);
    }
    return this.copies.update(requestedCaCopies(cluster, this.options.accesses()), bundle);
  }

  private async read(resource: Resource, name: string): Promise<StoredObject | null> {
    const response = await getObject(this.options, resource, name);
    return isNotFound(response, name) ? null : toStoredObject(requireSuccess(response, name));
  }

  /** Creates an object, or replaces `before` if it is unchanged. Others' labels and annotations are kept. */
  private async write(
    resource: Resource,
    before: StoredObject | null,
    desired: Metadata,
    body: object,
  ): Promise<StoredObject> {
    const { annotations, labels, resourceVersion } = before?.metadata ?? {};
    const metadata = {
      ...desired,
      annotations: { ...annotations, ...desired.annotations },
      labels: { ...labels, ...desired.labels },
      resourceVersion,
    };
    const response = await saveObject(this.options, resource, { ...body, metadata });
    return toStoredObject(requireSuccess(response, desired.name ?? ''));
  }
}

function toStoredObject(body: unknown): StoredObject {
  const { data = {}, metadata = {} } = body as Secret | ConfigMap;
  return { data: data as Data, metadata };
}

/** Returns the metadata of an object that is not garbage-collected with `cluster`. */
function retainedMetadata({ name: cluster, namespace }: KvorumCluster, name: string): Metadata {
  // Argo CD can regard an object with the instance label and no owner as a leftover of the release, and prune it.
  const annotations = {
    'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
    'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
  };
  return { name, namespace, labels: commonLabels(cluster, 'operator'), annotations };
}

function tlsSecret({ cert, key }: CertificateWithKey, bundle?: string): object {
  const texts = {
    [fields.cert]: cert,
    [fields.key]: key,
    ...(bundle === undefined ? {} : { [fields.ca]: bundle }),
  };
  const data = Object.fromEntries(
    Object.entries(texts).map(([field, value]) => [field, Buffer.from(value).toString('base64')]),
  );
  return { apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', data };
}

function parseKeyPair(secret: StoredObject | null): CertificateWithKey {
  return { cert: secretField(secret, fields.cert), key: secretField(secret, fields.key) };
}

function parseServingState(secret: StoredObject | null): ServingState {
  const time = Date.parse(secret?.metadata.annotations?.[publishedAnnotation] ?? '');
  const publishedAt = Number.isNaN(time) ? null : time;
  return { ...parseKeyPair(secret), bundle: secretField(secret, fields.ca), publishedAt };
}

function secretField(secret: StoredObject | null, field: string): string {
  return Buffer.from(secret?.data[field] ?? '', 'base64').toString('utf8');
}

function requireSuccess(response: ApiResponse, what: string): unknown {
  if (response.type === 'done') return response.body;
  const message = `${what}: ${describeApiFailure(response)}`;
  if (isPermanentFailure(response)) throw new PermanentError(message);
  throw new TransientError(hasErrorStatus(response, 409) ? '' : message);
}
