/**
 * Manages the TLS certificate that the workers present to clients on Kubernetes.
 *
 * If a cert-manager issuer is configured, cert-manager issues the certificate. Otherwise, the operator signs
 * it with the cluster's own CA, whose private key the workers never receive. The workers mount the
 * certificate from a Secret. Clients get the CA certificate from a ConfigMap.
 */
import { X509Certificate } from 'node:crypto';
import {
  isValidCertificate,
  isValidCa,
  issueCertificate,
  createCa,
  type CertificateWithKey,
} from '../../platform/tls/built-in-ca.js';
import type { ConfigMap, Secret } from './api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  isPermanentFailure,
  serverSideApplyRequest,
  type ApiResponse,
  type ClusterContext,
} from './api/api-transport.js';
import { objectPath, type Resource } from './api/resource-paths.js';
import { certificateHosts, certificateRequest } from './objects/certificate-request.js';
import { clusterIdOf, metadataOwnedByCluster, type KvorumCluster } from './objects/cluster-spec.js';
import { clusterObjectNames } from './objects/object-names.js';
import { getObject, saveObject } from './object-requests.js';

const recheckMs = 10_000;
const fields = { cert: 'tls.crt', key: 'tls.key', ca: 'ca.crt' } as const;

/**
 * A Kubernetes API request failed in a way that a retry may fix. The error has a message only if the API
 * server responded with a 5xx status.
 */
class TransientError extends Error {}
/** A permanent failure that an administrator must fix. The message describes the problem. */
class PermanentError extends Error {}

type Data = Record<string, string>;
interface StoredObject {
  data: Data;
  resourceVersion: string;
}

export class ServingCertificate {
  /** Why there is no usable certificate; '' if there is one or none is needed. */
  problem = '';
  private checkedAt = -Infinity;
  private checkedInputs = '';
  private loggedSerial = '';

  constructor(private readonly options: ClusterContext) {}

  /**
   * Creates or renews the serving certificate as needed. Returns false after a transient failure. After a
   * result of true, either the certificate is usable or `problem` explains why not.
   */
  async reconcile(cluster: KvorumCluster): Promise<boolean> {
    const { timers } = this.options;
    const { uid, spec } = cluster;
    const isNeeded = cluster.spec.tls !== 'none';
    const inputs = JSON.stringify([uid, isNeeded, spec.issuer, spec.certificateNames]);
    if (inputs === this.checkedInputs && timers.now() - this.checkedAt < recheckMs) return true;
    try {
      // Issue a certificate even while clients use plaintext, so that enabling TLS later need not wait for
      // one.
      const issued =
        spec.issuer === null ? this.issueWithBuiltInCa(cluster) : this.issueWithCertManager(cluster);
      this.logCertificate(await issued);
      this.problem = '';
    } catch (error) {
      if (error instanceof TransientError) {
        if (this.checkedInputs === inputs || !isNeeded) return true;
        // A server error can last, and must neither go unreported nor delay failover.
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

  private async issueWithBuiltInCa(cluster: KvorumCluster): Promise<string> {
    const { tls, tlsAuthority } = clusterObjectNames(cluster.name);
    const now = this.options.timers.wall();
    const hosts = certificateHosts(cluster);
    const authority = await this.ensureKeyPair(cluster, tlsAuthority, {
      isValid: (found) => isValidCa(found, now),
      create: () => createCa(`Kvorum ${clusterIdOf(cluster)}`, now),
    });
    const certificate = await this.ensureKeyPair(cluster, tls, {
      isValid: (found) => isValidCertificate(found, authority, hosts, now),
      create: () => issueCertificate(authority, hosts, now),
      ca: authority.cert,
    });
    await this.publish(cluster, authority.cert);
    return certificate.cert;
  }

  /** Returns the certificate and key in the Secret `name`, replacing them if they are missing or invalid. */
  private async ensureKeyPair(
    cluster: KvorumCluster,
    name: string,
    policy: { isValid(found: CertificateWithKey): boolean; create(): CertificateWithKey; ca?: string },
  ): Promise<CertificateWithKey> {
    const stored = await this.read('secrets', name);

    const found = { cert: secretField(stored, fields.cert), key: secretField(stored, fields.key) };
    if (policy.isValid(found)) return found;
    const created = policy.create();
    const ca = policy.ca === undefined ? {} : { [fields.ca]: policy.ca };
    const texts = { [fields.cert]: created.cert, [fields.key]: created.key, ...ca };
    const data = Object.fromEntries(
      Object.entries(texts).map(([field, value]) => [field, Buffer.from(value).toString('base64')]),
    );
    const body = { apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', data };
    await this.write('secrets', cluster, name, stored, body);
    return created;
  }

  /** Applies the cert-manager Certificate and returns the issued certificate as PEM. */
  private async issueWithCertManager(cluster: KvorumCluster): Promise<string> {
    const { tls } = clusterObjectNames(cluster.name);
    const path = objectPath('certificates', cluster.namespace, tls);
    const request = serverSideApplyRequest(path, certificateRequest(cluster));
    requireSuccess(await this.options.transport.request(request), `Certificate ${tls}`);
    const stored = await this.read('secrets', tls);

    const cert = secretField(stored, fields.cert);
    if (cert === '') throw new PermanentError(`Waiting for cert-manager to issue Secret ${tls}`);
    if (!isCertificate(cert))
      throw new PermanentError(`${fields.cert} of Secret ${tls} is not a PEM certificate`);
    // A publicly trusted issuer provides no CA certificate.
    if (secretField(stored, fields.ca) !== '') await this.publish(cluster, secretField(stored, fields.ca));
    return cert;
  }

  private async publish(cluster: KvorumCluster, ca: string): Promise<void> {
    const { ca: name } = clusterObjectNames(cluster.name);
    const stored = await this.read('configmaps', name);
    if (stored?.data[fields.ca] === ca) return;
    const body = { apiVersion: 'v1', kind: 'ConfigMap', data: { [fields.ca]: ca } };
    await this.write('configmaps', cluster, name, stored, body);
  }

  private async read(resource: Resource, name: string): Promise<StoredObject | null> {
    const response = await getObject(this.options, resource, name);
    if (isNotFound(response, name)) return null;
    const { data = {}, metadata } = requireSuccess(response, name) as Secret | ConfigMap;
    return { data: data as Data, resourceVersion: metadata?.resourceVersion ?? '' };
  }

  private async write(
    resource: Resource,
    cluster: KvorumCluster,
    name: string,
    before: StoredObject | null,
    body: object,
  ): Promise<void> {
    const metadata = { ...metadataOwnedByCluster(cluster, name), resourceVersion: before?.resourceVersion };
    requireSuccess(await saveObject(this.options, resource, { ...body, metadata }), name);
  }
}

function secretField(secret: StoredObject | null, field: string): string {
  return Buffer.from(secret?.data[field] ?? '', 'base64').toString('utf8');
}

function isCertificate(pem: string): boolean {
  try {
    new X509Certificate(pem);
    return true;
  } catch {
    return false;
  }
}

function requireSuccess(response: ApiResponse, what: string): unknown {
  if (response.type === 'done') return response.body;
  const message = `${what}: ${describeApiFailure(response)}`;
  if (isPermanentFailure(response)) throw new PermanentError(message);
  throw new TransientError(response.type === 'refused' && response.status >= 500 ? message : '');
}
