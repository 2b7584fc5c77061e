/** A worker's API with access control, canary data, and one token for each set of permissions. */
import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import type { AccessVerb } from '../../../core/access/permissions.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import { ClientTls } from '../../../node/rest/server/client-tls.js';
import type { KvBackend, WatchSink } from '../../../node/ports.js';
import type { Change } from '../../../node/cluster/watch/change.js';
import type { AccessGrant } from '../../../platform/access/policy-parser.js';
import type { AuditRecord } from '../../../platform/access/audit-log.js';
import type { AuthMode } from '../../../platform/access/auth-mode.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import type { RateLimits } from '../../../platform/access/rate-limits.js';
import { testKeys } from '../../support/cluster-keys.js';
import { MemoryStore } from '../api/memory-store.js';
import { RunningApi } from '../api/running-api.js';

/** Verbs apply to the prefix `{t}a/`. `other` is read permission for the prefix `{t}b/`. */
const permissions = ['read', 'write', 'delete', 'other', 'view'] as const;
export type Permission = (typeof permissions)[number];

export interface Caller {
  name: string;
  token: string | null;
  /** Null if the caller is not authenticated. */
  permissions: readonly Permission[] | null;
}

export const admin = generateToken();

/** Every subset of the permissions, and two unauthenticated callers. */
export const callers: readonly Caller[] = [
  { name: 'no token', token: null, permissions: null },
  { name: 'unknown token', token: generateToken(), permissions: null },
  ...Array.from({ length: 2 ** permissions.length }, (_, bits) => {
    const granted = permissions.filter((_permission, bit) => (bits & (1 << bit)) !== 0);
    return { name: granted.join('+') || 'no permissions', token: generateToken(), permissions: granted };
  }),
];

/** Written in this order, so their versions are 3-1 to 3-6. The last two are adjacent to `{t}a/`. */
const seed = [
  ['{t}a/text', 'canary-a-value', 'text/canary-a'],
  ['{t}a/number', '918273645', 'text/canary-a'],
  ['{t}a/q/0000000000000001.canary-a-name', 'canary-a-job', 'text/canary-a'],
  ['{t}b/other', 'canary-b-value', 'text/canary-b'],
  ['{t}a.canary-c', 'canary-c-value', 'text/canary-c'],
  ['{t}a0canary-c', 'canary-c-value', 'text/canary-c'],
] as const;

/** Returns the key names, values, content types and versions in a response that the caller may not read. */
export function findLeaks(response: string, granted: readonly Permission[] | null): string[] {
  const canaries = [
    ...(granted?.includes('read') === true ? [] : [/canary-a|9182736\d\d|\b3-[123]\b/]),
    ...(granted?.includes('other') === true ? [] : [/canary-b|\b3-4\b/]),
    /canary-c|\b3-[56]\b/,
  ];
  return canaries.flatMap((canary) => canary.exec(response)?.[0] ?? []);
}

function grantOf(
  name: string,
  token: string,
  rules: AccessGrant['rules'],
  limits: AccessGrant['limits'] = null,
): AccessGrant {
  return { name, subjects: [{ tokenSha256: hashToken(token) }], rules, limits };
}

const everything = [{ keys: ['*'], verbs: ['read', 'write', 'delete', 'view'] as AccessVerb[] }];
const grants = callers.flatMap(({ name, token, permissions: granted }) => {
  if (token === null || granted === null) return [];
  const rules = granted.map((one) =>
    one === 'other' ? { keys: ['{t}b/*'], verbs: ['read' as const] } : { keys: ['{t}a/*'], verbs: [one] },
  );
  return [grantOf(name, token, rules)];
});

/** Reports every watched row to a watcher, as if it had just been written. */
class SeededStore extends MemoryStore {
  constructor() {
    super();
    const precondition = { type: 'none', versions: null } as const;
    for (const [key, value, contentType] of seed) {
      const row = { key: Buffer.from(key), value: Buffer.from(value), contentType };
      // Only a key with a TTL can be renewed.
      const ttlMs = key === seed[0][0] ? 3_600_000 : undefined;
      this.write({ type: 'put', ...row, ttlMs, precondition, idempotencyKey: '' }, () => undefined);
    }
    this.writes.length = 0;
  }

  override watch(watch: Parameters<KvBackend['watch']>[0], sink: WatchSink) {
    const start = () => {
      const rows = [...this.rows].filter(([key]) =>
        watch.watched.some(({ text, isPrefix }) => (isPrefix ? key.startsWith(text) : key === text)),
      );
      const changes = rows.map(([key, row]): Change => ({
        ...row,
        kind: 'put',
        key: Buffer.from(key),
        created: true,
      }));
      sink.changes(changes);
      sink.live();
    };
    return { ...super.watch(watch, sink), start, resume: () => void sink.live() };
  }
}

export interface HttpRequest {
  method: string;
  target: string;
  headers?: Record<string, string>;
  body?: string;
}

export class SecuredApi {
  store = new SeededStore();
  readonly audit: AuditRecord[] = [];
  /** The rate limiter's clock, in milliseconds. It advances only when a test changes it. */
  now = 0;
  /** While not null, writes are applied and their outcomes wait here. */
  pausedWrites: (() => void)[] | null = null;
  readonly gate = new PolicyAuthorizer({
    isInternal: () => false,
    audit: { level: 'writes', append: (line) => void this.audit.push(line) },
    now: () => this.now,
  });
  readonly api: RunningApi;

  constructor() {
    const store: KvBackend = {
      write: (operation, done) =>
        this.store.write(operation, (outcome) => {
          if (this.pausedWrites === null) done(outcome);
          else this.pausedWrites.push(() => done(outcome));
        }),
      read: (operation, done) => this.store.read(operation, done),
      list: (query, done) => this.store.list(query, done),
      history: (query, done) => this.store.history(query, done),
      watch: (watch, sink) => this.store.watch(watch, sink),
      ring: () => this.store.ring(),
    };
    this.api = new RunningApi(
      {},
      { store, authorizer: this.gate, tls: new ClientTls('none', null, testKeys) },
    );
    this.adopt([]);
  }

  /** Replaces the policy with the standard grants and `more`. */
  adopt(more: readonly AccessGrant[], mode: AuthMode = 'enforce'): void {
    this.gate.adopt({ mode, grants: [grantOf('admin', admin, everything), ...grants, ...more], issuers: [] });
  }

  /** Returns a new token with all permissions and the given limits. Revokes the previous such token. */
  limitedToken(limits: Partial<RateLimits>, mode: AuthMode = 'enforce'): string {
    const token = generateToken();
    const all = { requestsPerSecond: Infinity, bytesPerSecond: Infinity, ...limits };
    this.adopt([grantOf('limited', token, everything, all)], mode);
    return token;
  }

  /** Restores the canary data and clears the audit log. */
  reset(): void {
    this.store = new SeededStore();
    this.audit.length = 0;
  }

  releaseWrites(): void {
    const held = this.pausedWrites ?? [];
    this.pausedWrites = null;
    for (const release of held) release();
  }

  send(sent: HttpRequest, token: string | null): Promise<HttpResponse> {
    return send(this.api.port, sent, token);
  }
}

export interface HttpResponse {
  status: number;
  /** Headers and body. */
  text: string;
}

const agent = new Agent({ keepAlive: true });

/** Sends a request to a local port. A watch is read up to its `synced` event. */
export async function send(port: number, sent: HttpRequest, token: string | null): Promise<HttpResponse> {
  const { method, target: path, body = '' } = sent;
  const credentials = token === null ? {} : { Authorization: `Bearer ${token}` };
  const headers = { ...sent.headers, ...credentials, 'Content-Length': Buffer.byteLength(body) };
  const outgoing = request({ host: '127.0.0.1', port, method, path, headers, agent });
  const [response] = (await once(outgoing.end(body), 'response')) as [IncomingMessage];
  let text = `${response.rawHeaders.join('\n')}\n\n`;
  for await (const chunk of response) {
    text += String(chunk);
    if (text.includes('event: synced') || path === '/page/stream') break;
  }
  return { status: response.statusCode ?? 0, text };
}

/** Returns a request as it is sent on a socket. */
export function serialize({ method, target, headers = {}, body = '' }: HttpRequest, token: string): string {
  const all = {
    Host: 'localhost',
    Authorization: `Bearer ${token}`,
    'Content-Length': body.length,
    ...headers,
  };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  return `${method} ${target} HTTP/1.1\r\n${lines.join('')}\r\n${body}`;
}
