/**
 * Property test for authorization (noninterference). Two stores differ only in data that the client may not
 * read. Random requests must get identical responses from both, and must not change data that the client may
 * not change. The test also verifies that it detects an authorizer that skips a request type.
 *
 * @level gate
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import * as fc from 'fast-check';
import { Permissions, accessVerbs, type AccessVerb } from '../../../core/access/permissions.js';
import { KvorumError } from '../../../core/errors.js';
import type { HistoryQuery, HistoryResult } from '../../../core/protocol/messages/history-message.js';
import type { AuthContext } from '../../../node/rest/auth/authorizer.js';
import { requiredPermissions } from '../../../node/rest/auth/required-permissions.js';
import type { ApiRequest } from '../../../node/rest/request-types.js';
import type { KvBackend, WatchSink } from '../../../node/ports.js';
import type { Change } from '../../../node/cluster/watch/change.js';
import { keyPatternRange } from '../../../platform/access/key-pattern.js';
import { MemoryStore } from './memory-store.js';
import { RunningApi } from './running-api.js';
import '../../support/property-seed.js';

interface PatternRule {
  keys: string[];
  verbs: AccessVerb[];
}
interface TestRequest {
  method: string;
  path: string;
  headers?: Record<string, string>;
  body?: string;
}

// The two stores respond one after the other, and the age of a job must be the same in both.
jest.spyOn(Date, 'now').mockReturnValue(Date.now());

const keys = ['{t}a', '{t}a0000000000000001', '{t}b', '{t}b/1', '{t}b/0000000000000002', '{t}c'];
const prefixes = ['', '{t}', '{t}a', '{t}b', '{t}b/'];
/** Returns the key's version in the first store and in the second. */
const versionsOf = (key: string) => [`3-${1_000 + keys.indexOf(key)}`, `3-${2_000 + keys.indexOf(key)}`];

/** Independent reference implementation of the authorizer's permission check. */
const may = (rules: PatternRule[], verb: AccessVerb, key: string) =>
  rules.some((rule) => {
    const fits = (text: string) => (text.endsWith('*') ? key.startsWith(text.slice(0, -1)) : key === text);
    return rule.verbs.includes(verb) && rule.keys.some(fits);
  });

/** Store that reports every watched row to a watcher. */
class RecordingStore extends MemoryStore {
  override watch(request: Parameters<KvBackend['watch']>[0], sink: WatchSink) {
    const start = () => {
      const visible = [...this.rows].filter(([key]) =>
        request.watched.some(({ text, isPrefix }) => (isPrefix ? key.startsWith(text) : key === text)),
      );
      const changes = visible.map(([key, row]) => ({
        ...row,
        kind: 'put',
        key: Buffer.from(key),
        more: false,
      }));
      sink.changes(changes as unknown as Change[]);
      sink.live();
    };
    return { ...super.watch(request, sink), start };
  }

  /** Reports the current row as the only version in the key's history. */
  override history({ key: one, version }: HistoryQuery, done: (result: HistoryResult) => void) {
    const row = this.rows.get(Buffer.from(one).toString('latin1'));
    const isMeant = row !== undefined && (version === null || version.seq === row.version.seq);
    const change = { isDelete: false, hasTtl: false, created: true, valueBytes: row?.value.length ?? 0 };
    done({ type: 'found', changes: isMeant ? [{ ...row, ...change }] : [], nextSeq: 0 });
  }
}

class Subject {
  store = new RecordingStore();
  readonly api: RunningApi;
  rules: PatternRule[] = [];
  /** Injected bug: only the first `checked` required permissions are checked for requests of this type. */
  forgotten: { type: ApiRequest['type']; checked: number } | null = null;

  constructor() {
    const store: KvBackend = {
      write: (operation, done) => this.store.write(operation, done),
      read: (operation, done) => this.store.read(operation, done),
      list: (query, done) => this.store.list(query, done),
      history: (query, done) => this.store.history(query, done),
      watch: (request, sink) => this.store.watch(request, sink),
      ring: () => this.store.ring(),
    };
    const check = ({ authorization }: AuthContext, call: ApiRequest) => {
      if (authorization === 'everything') return;
      const rules = this.rules.map((rule) => ({ ...rule, keys: rule.keys.map(keyPatternRange) }));
      const known = call.type === this.forgotten?.type ? this.forgotten.checked : Infinity;
      if (new Permissions(rules).findMissing(requiredPermissions(call).slice(0, known)) !== null)
        throw new KvorumError('forbidden', 'No.');
    };
    const identify = () => ({ subject: '', access: [], rules: [] });
    const nothing = () => undefined;
    const unlimited = {
      admit: nothing,
      start: nothing,
      charge: nothing,
      delayMs: () => 0,
    };
    const gate = {
      isOpen: false,
      check,
      identify,
      recognize: () => true,
      ...unlimited,
      complete: nothing,
      onChange: nothing,
    };
    this.api = new RunningApi({}, { store, authorizer: gate });
  }

  begin(rows: readonly [key: string, version: string | undefined][]): void {
    this.store = new RecordingStore();
    for (const [key, version] of rows) {
      if (version === undefined) continue;
      const [epoch = 0, seq = 0] = version.split('-').map(Number);
      this.store.rows.set(key, { version: { epoch, seq }, contentType: '', value: Buffer.from(String(seq)) });
    }
  }

  async send({ method, path, headers, body }: TestRequest, authorization: string) {
    const init = { method, headers: { ...headers, Authorization: authorization }, body: body ?? null };
    const response = await this.api.fetch(path, init);
    const untold = new Set(['date', 'x-request-id', 'kvorum-waited-seconds']);
    const fields = [...response.headers].filter(([name]) => !untold.has(name));
    return { status: response.status, fields, body: await response.text() };
  }
}

const key = fc.constantFrom(...keys);
const prefix = fc.constantFrom(...prefixes);
const queue = fc.constantFrom(...prefixes.slice(1));
const versioned = key.chain((one) => fc.tuple(fc.constant(one), fc.constantFrom(...versionsOf(one))));
const at = (one: string) => `/v1/kv?key=${encodeURIComponent(one)}`;
const json = JSON.stringify;

/** Generates a key and conditional headers that refer to its version in one of the stores. */
const conditioned = versioned.chain(([one, version]) =>
  fc
    .constantFrom({}, { 'If-Match': `"${version}"` }, { 'If-None-Match': '*' }, { 'If-None-Match': version })
    .map((condition) => {
      const tag = condition['If-None-Match'];
      const headers = tag === version ? { 'If-None-Match': `"${version}"` } : condition;
      return [one, headers as Record<string, string>] as const;
    }),
);
const item = versioned.chain(([one, version]) =>
  fc.constantFrom(
    ...[
      { op: 'get', key: one },
      { op: 'put', key: one, value: '5' },
      { op: 'delete', key: one },
    ],
    ...[
      { op: 'put', key: one, value: '5', ifMatch: version },
      { op: 'delete', key: one, ifMatch: version },
    ],
  ),
);
/** Request generators by type. The omitted types do not themselves read or change keys. */
// `redrive` needs dead-letter keys, which this key set lacks. The authorization matrix covers it.
// Terraform states have fixed key names, and are covered by terraform.test.ts.
const requested: Record<
  Exclude<ApiRequest['type'], 'import' | 'explain' | 'view' | 'redrive' | `${string}TerraformState`>,
  fc.Arbitrary<TestRequest>
> = {
  get: fc
    .tuple(
      conditioned,
      fc.constantFrom('GET', 'HEAD'),
      fc.constantFrom('', '&wait=0', '&consistency=eventual', '&includeTtl=true'),
    )
    .map(([[one, headers], method, more]) => ({ method, path: at(one) + more, headers })),
  getVersion: versioned.map(([one, version]) => ({ method: 'GET', path: `${at(one)}&version=${version}` })),
  history: key.map((one) => ({
    method: 'GET',
    path: `/v1/history?key=${encodeURIComponent(one)}&values=true`,
  })),
  put: fc
    .tuple(conditioned, fc.constantFrom('', '&ttl=60', '&ttl=keep'))
    .map(([[one, headers], more]) => ({ method: 'PUT', path: at(one) + more, headers, body: '5' })),
  delete: conditioned.map(([one, headers]) => ({ method: 'DELETE', path: at(one), headers })),
  increment: conditioned.map(([one, headers]) => ({
    method: 'POST',
    path: `${at(one)}&increment=1`,
    headers,
  })),
  renew: versioned.chain(([one, version]) =>
    fc
      .constantFrom('*', `"${version}"`)
      .map((tag) => ({ method: 'POST', path: `${at(one)}&renew=60`, headers: { 'If-Match': tag } })),
  ),
  enqueue: queue.map((one) => ({ method: 'POST', path: `${at(one)}&enqueue`, body: '5' })),
  queueStats: queue.map((one) => ({ method: 'GET', path: `/v1/queue?prefix=${encodeURIComponent(one)}` })),
  claim: queue.map((one) => ({ method: 'POST', path: `/v1/claim?prefix=${encodeURIComponent(one)}&ttl=60` })),
  release: versioned.chain(([one, version]) =>
    fc.constantFrom('', '=5').map((after) => ({
      ...{ method: 'POST', path: `${at(one)}&release${after}` },
      headers: { 'If-Match': `"${version}"` },
    })),
  ),
  batch: fc.array(item, { maxLength: 4 }).map((items) => ({
    ...{ method: 'POST', path: '/v1/batch', body: json(items) },
  })),
  multiplex: conditioned.chain(([one, { 'If-Match': ifMatch, 'If-None-Match': ifNoneMatch }]) =>
    fc.constantFrom({ method: 'GET' }, { method: 'PUT', body: '5' }, { method: 'DELETE' }).map((request) => ({
      ...{ method: 'POST', path: '/v1/multiplex' },
      body: json([{ ...request, query: `key=${encodeURIComponent(one)}`, ifMatch, ifNoneMatch }]),
    })),
  ),
  transaction: fc
    .tuple(fc.array(versioned, { maxLength: 2 }), fc.array(key, { maxLength: 2 }), key, fc.nat(3))
    .map(([conditions, read, one, kind]) => ({
      method: 'POST',
      path: '/v1/txn',
      body: json({
        if: conditions.map(([name, version]) => ({ key: name, version })),
        do: [
          [],
          [{ op: 'put', key: one, value: '5' }],
          [{ op: 'delete', key: one }],
          [{ op: 'increment', key: one, by: 2 }],
        ][kind],
        read: kind === 0 ? [...read, one] : read,
      }),
    })),
  list: fc
    .tuple(
      prefix,
      fc.constantFrom('', '&values=true', '&count=true', '&delimiter=/', '&reverse=true&limit=2'),
    )
    .map(([one, more]) => ({ method: 'GET', path: `/v1/keys?prefix=${encodeURIComponent(one)}${more}` })),
  deleteRange: prefix
    .filter((one) => one !== '')
    .map((one) => ({ method: 'DELETE', path: `/v1/keys?prefix=${encodeURIComponent(one)}` })),
  export: prefix.map((one) => ({ method: 'GET', path: `/v1/export?prefix=${encodeURIComponent(one)}` })),
  watch: fc
    .tuple(key, prefix, fc.boolean())
    .map(([one, many, isKey]) =>
      isKey ? `key=${encodeURIComponent(one)}` : `prefix=${encodeURIComponent(many)}`,
    )
    .map((watched) => ({ method: 'GET', path: `/v1/watch?wait=0&values=true&${watched}` })),
  row: fc
    .tuple(
      fc.array(fc.tuple(key, fc.boolean()), { minLength: 1, maxLength: 4 }),
      fc.constantFrom('', '&onConflict=skip', '&onConflict=overwrite', '&onConflict=skip&dryRun=true'),
    )
    .map(([rows, existing]) => ({
      method: 'PUT',
      path: `/v1/import?partial=true${existing}`,
      body: rows
        .map(([one, isPut]) =>
          json({ key: one, ...(isPut || existing !== '' ? { value: '5' } : { deleted: true }) }),
        )
        .join('\n'),
    })),
};

const pattern = fc.constantFrom(...keys, ...prefixes.map((one) => `${one}*`));
const anyRules = fc.array(
  fc.record({ keys: fc.array(pattern, { maxLength: 2 }), verbs: fc.subarray([...accessVerbs]) }),
  { maxLength: 4 },
);

const subjects = [new Subject(), new Subject()] as const;
beforeAll(() => Promise.all(subjects.map(({ api }) => api.start())));
afterAll(() => Promise.all(subjects.map(({ api }) => api.stop())));

/**
 * Checks the property for one request. `present` selects which keys exist. The two stores differ in this only
 * for keys on which the client has no permission.
 */
async function hold(rules: PatternRule[], request: TestRequest, present: boolean[][], isRepeat: boolean) {
  const [first, second] = subjects;
  const mayDo = (verb: AccessVerb, one: string) => may(rules, verb, one);
  const rows = (which: 0 | 1) =>
    keys.map((one, index) => {
      const isSecret = !mayDo('read', one);
      const isHidden = isSecret && !mayDo('write', one) && !mayDo('delete', one);
      const exists = present[isHidden ? which : 0]?.[index] === true;
      return [one, exists ? versionsOf(one)[isSecret ? which : 0] : undefined] as [
        string,
        string | undefined,
      ];
    });
  for (const [which, subject] of subjects.entries()) {
    subject.rules = rules;
    subject.begin(rows(which === 0 ? 0 : 1));
  }
  const named = isRepeat
    ? { ...request, headers: { ...request.headers, 'Idempotency-Key': 'name' } }
    : request;
  if (isRepeat) for (const subject of subjects) await subject.send(named, 'everything');
  const before = new Map(first.store.rows);
  const response = await first.send(named, 'by the rules');
  expect(await second.send(named, 'by the rules')).toEqual(response);
  const { rows: after } = first.store;
  if (response.status === 403) expect(after).toEqual(before);
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    if (before.get(name) === after.get(name)) continue;
    const verb = after.has(name) ? 'write' : 'delete';
    expect({ name, verb, may: mayDo(verb, name) }).toEqual({ name, verb, may: true });
  }
}

function property(request: fc.Arbitrary<TestRequest>) {
  const present = fc.array(fc.array(fc.boolean(), { minLength: 6, maxLength: 6 }), {
    minLength: 2,
    maxLength: 2,
  });
  return fc.property(anyRules, request, present, fc.boolean(), hold);
}

const all = Object.entries(requested) as [ApiRequest['type'], fc.Arbitrary<TestRequest>][];

describe('data that a client may not read or change', () => {
  it.each(all)('is neither revealed nor changed by a request of type %s', async (_type, request) => {
    await fc.assert(property(request), { numRuns: 60 });
  });

  async function isFoundIfForgotten(
    type: ApiRequest['type'],
    checkIndex: number,
    request: fc.Arbitrary<TestRequest>,
  ) {
    for (const subject of subjects) subject.forgotten = { type, checked: checkIndex };
    const outcome = await fc.assert(property(request), { numRuns: 1_000, endOnFailure: true }).catch(String);
    for (const subject of subjects) subject.forgotten = null;
    expect(outcome).toMatch(/Property failed after/);
  }

  // A multiplexed request has no permissions of its own: the requests that it encloses are authorized.
  it.each(all.filter(([type]) => type !== 'multiplex'))(
    'is detected as exposed if the authorizer skips %s',
    (type, request) => isFoundIfForgotten(type, 0, request),
  );

  it.each(['put', 'delete', 'increment', 'renew', 'batch', 'transaction', 'claim', 'release'] as const)(
    'is detected as exposed if only the first required permission of %s is checked',
    (type) => isFoundIfForgotten(type, 1, requested[type]),
  );
});
