/**
 * Fetches the public keys with which workers verify tokens: the API server's keys for ServiceAccounts, and
 * the keys of each OpenID Connect issuer that a KvorumAccess references. Keys are refreshed periodically in
 * the background, so that a slow issuer never delays a revocation.
 */
import { parsePublicKeys } from '../../../platform/access/public-keys.js';
import type { PublicKey, TokenIssuer } from '../../../platform/access/jwt-verifier.js';
import { defaultAudience } from '../../../platform/access/access-schema.js';
import type { OidcClaim } from '../../../platform/access/subject.js';
import type { Timers } from '../../ports.js';
import { describeApiFailure, type ApiTransport, type LogFunction } from '../api/api-transport.js';
import { asObject } from '../objects/untrusted-fields.js';

export interface IssuerKeyFetcherOptions {
  transport: ApiTransport;
  timers: Timers;
  /** Fetches JSON from a URL outside the Kubernetes cluster. */
  fetchPublic: (url: string) => Promise<unknown>;
  changed: () => void;
  warn: LogFunction;
}

export interface IssuerKeySets {
  issuers: TokenIssuer[];
  /** The error for each issuer whose keys could not be fetched. The key '' denotes the API server. */
  problems: ReadonlyMap<string, string>;
  /** Whether the first attempt to fetch the API server's signing keys has finished, successfully or not. */
  isKnown: boolean;
}

interface CacheEntry {
  readAt: number;
  isReading: boolean;
  found: { issuer: string; keys: PublicKey[] } | null;
  problem: string;
}

const rereadMs = 300_000;
const retryMs = 10_000;
const discovery = '/.well-known/openid-configuration';
const keyPath = '/openid/v1/jwks';
/**
 * `Accept` header for fetching signing keys. It allows any media type, because the API server does not serve
 * its key set as `application/json`.
 */
const anyJson = 'application/json, */*';

export class IssuerKeyFetcher {
  private readonly sources = new Map<string, CacheEntry>();

  constructor(private readonly options: IssuerKeyFetcherOptions) {}

  /**
   * Discards all fetched keys. The next call of {@link get} fetches them again, and meanwhile uses the keys
   * published in the cluster status.
   */
  reset(): void {
    this.sources.clear();
  }

  /**
   * Returns the cached public keys for verifying client tokens, and starts a background fetch of any that are
   * missing or stale.
   *
   * @param claims - The OIDC identities in the access policy. Their issuers' keys are returned in addition to
   *   the API server's.
   * @param before - Fallback keys, saved in the KvorumCluster status. They are used until the first fetch
   *   succeeds, so that clients can authenticate even if an issuer is down when the operator starts.
   */
  get(claims: readonly OidcClaim[], before: readonly TokenIssuer[]): IssuerKeySets {
    const names = new Set(['', ...claims.map(({ issuer }) => issuer)]);
    for (const name of this.sources.keys()) if (!names.has(name)) this.sources.delete(name);
    const issuers: TokenIssuer[] = [];
    const problems = new Map<string, string>();
    for (const name of names) {
      const { found, problem } = this.source(name, before);
      if (problem !== '') problems.set(name, problem);
      if (found === null || issuers.some(({ issuer }) => issuer === found.issuer)) continue;
      const isKubernetes = name === '';
      const requested = claims.filter(({ issuer }) => issuer === name).map(({ audience }) => audience);
      const audiences = isKubernetes ? [defaultAudience] : [...new Set(requested)];
      issuers.push({ issuer: found.issuer, audiences, isKubernetes, keys: found.keys });
    }
    const { found, problem } = this.source('', before);
    return { issuers, problems, isKnown: found !== null || problem !== '' };
  }

  private source(name: string, before: readonly TokenIssuer[]): CacheEntry {
    const unread = { readAt: -Infinity, isReading: false, problem: '' };
    const source = this.sources.get(name) ?? { ...unread, found: findPublishedKeys(name, before) };
    this.sources.set(name, source);
    const pauseMs = source.found === null || source.problem !== '' ? retryMs : rereadMs;
    if (!source.isReading && this.options.timers.now() - source.readAt >= pauseMs)
      void this.read(name, source);
    return source;
  }

  /**
   * Fetches the signing keys of a token issuer. If the request fails, the previous keys stay in use. If it
   * returns no usable keys, the previous ones are dropped, because that is how an issuer revokes its last
   * key.
   */
  private async read(name: string, source: CacheEntry): Promise<void> {
    source.isReading = true;
    const before = JSON.stringify(source);
    try {
      source.found = name === '' ? await this.fetchApiServerKeys() : await this.fetchIssuerKeys(name);
      if (source.found?.keys.length === 0) throw new Error('the issuer publishes no public keys');
      source.problem = '';
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const issuer = name === '' ? 'the API server' : name;
      if (source.problem !== reason) this.options.warn('cannot fetch public keys', { issuer, reason });
      source.problem = reason;
    }
    const hasChanged = JSON.stringify(source) !== before;
    source.readAt = this.options.timers.now();
    source.isReading = false;
    if (hasChanged) this.options.changed();
  }

  private async fetchApiServerKeys(): Promise<CacheEntry['found']> {
    const { issuer } = (await this.getFromApiServer(discovery)) as { issuer?: unknown };
    if (typeof issuer !== 'string') throw new Error(`${discovery}: the issuer is not a string`);
    return { issuer, keys: parseKeySet(await this.getFromApiServer(keyPath)) };
  }

  private async getFromApiServer(path: string): Promise<object> {
    const response = await this.options.transport.request({ method: 'GET', path, accept: anyJson });
    if (response.type === 'done' && typeof response.body === 'object' && response.body !== null)
      return response.body;
    const reason = response.type === 'done' ? 'the response is not JSON' : describeApiFailure(response);
    throw new Error(`${path}: ${reason}`);
  }

  private async fetchIssuerKeys(name: string): Promise<CacheEntry['found']> {
    const { fetchPublic } = this.options;
    const configuration = await fetchPublic(`${name.replace(/\/$/, '')}${discovery}`);
    const { issuer, jwks_uri: address } = asObject(configuration);
    if (issuer !== name || typeof address !== 'string' || !address.startsWith('https://'))
      throw new Error('the response is not the OpenID configuration of this issuer');
    return { issuer: name, keys: parseKeySet(await fetchPublic(address)) };
  }
}

function findPublishedKeys(name: string, before: readonly TokenIssuer[]): CacheEntry['found'] {
  const known = before.find(({ issuer, isKubernetes }) =>
    name === '' ? isKubernetes : !isKubernetes && issuer === name,
  );
  const keys = parsePublicKeys(known?.keys);
  return known === undefined || keys.length === 0 ? null : { issuer: known.issuer, keys };
}

function parseKeySet(keySet: unknown): PublicKey[] {
  const { keys } = asObject(keySet);
  if (Array.isArray(keys)) return parsePublicKeys(keys);
  throw new Error('the response is not a JSON Web Key Set');
}
