/**
 * Sends every entry of the worker's authorization matrix with every set of permissions. A route, method,
 * parameter, header or body field without an entry in `worker-entries.ts` fails the first group of tests.
 *
 * @level gate
 */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { openApiDocument } from '../../../node/rest/openapi/openapi.js';
import { createStatusApp, type StatusAppOptions } from '../../../node/rest/routes/status-routes.js';
import { methods, pathOf, routesWithoutEntry } from './express-routes.js';
import { admin, callers, findLeaks, SecuredApi, serialize, type Caller } from './secured-api.js';
import { entries, type Entry } from './worker-entries.js';
import { until } from '../../support/until.js';

jest.setTimeout(120_000);

interface Schema {
  $ref?: string;
  enum?: string[];
  items?: Schema;
  properties?: Record<string, Schema>;
}
interface Operation {
  parameters?: { name: string; in: string }[];
  requestBody?: { content: Record<string, { schema: Schema } | undefined> };
}

const secured = new SecuredApi();
beforeAll(() => secured.api.start());
afterAll(() => secured.api.stop());

/** Sent with every entry, so they need no entries of their own. */
const commonHeaders = { 'X-Request-Id': 'matrix', 'Idempotency-Key': 'matrix' };

const operations = Object.entries(openApiDocument.paths).flatMap(([path, item]) => {
  const { parameters: shared = [], ...byMethod } = item as Pick<Operation, 'parameters'>;
  return Object.entries(byMethod as Record<string, Operation>).map(([name, operation]) => {
    const method = name.toUpperCase();
    const [prefix = '', parameter] = path.split('{');
    const isOnPath = (entry: Entry) =>
      parameter ? pathOf(entry).startsWith(prefix) : pathOf(entry) === path;
    const own = entries.filter((entry) => entry.method === method && isOnPath(entry));
    const parameters = [...shared, ...(operation.parameters ?? [])].filter((one) => one.in !== 'path');
    return { ...operation, method, path, parameters, own };
  });
});

/** Returns the fields and enum values that a schema allows, such as `.do.op` and `.do.op=put`. */
function fieldsOfSchema(schema: Schema, at = ''): string[] {
  const named = openApiDocument.components.schemas as Record<string, Schema>;
  if (schema.$ref !== undefined) return fieldsOfSchema(named[schema.$ref.split('/').at(-1) ?? ''] ?? {}, at);
  if (schema.items !== undefined) return fieldsOfSchema(schema.items, at);
  if (schema.enum !== undefined) return schema.enum.map((value) => `${at}=${value}`);
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => [
    `${at}.${name}`,
    ...fieldsOfSchema(field, `${at}.${name}`),
  ]);
}

function fieldsOfValue(value: unknown, at = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOfValue(item, at));
  if (typeof value !== 'object' || value === null) return [at, `${at}=${String(value)}`];
  return Object.entries(value).flatMap(([name, field]) => [
    `${at}.${name}`,
    ...fieldsOfValue(field, `${at}.${name}`),
  ]);
}

function optionsOf({ target, headers, body = 'null' }: Entry): string[] {
  const query = new URL(target, 'http://localhost').searchParams.keys();
  return [...query, ...Object.keys({ ...headers, ...commonHeaders }), ...fieldsOfValue(JSON.parse(body))];
}

/** Returns the query parameters that the parser accepts, which it lists when it rejects an unknown one. */
async function acceptedParameters(method: string, path: string): Promise<string[]> {
  const request = { method: method === 'HEAD' ? 'GET' : method, target: `${path.replace('{key}', 'k')}?x=1` };
  const { text } = await secured.send(request, admin);
  expect(text).toMatch(/valid parameters are|accepts no parameters/);
  const names = /valid parameters are ([\w, ]+)/.exec(text)?.[1]?.split(', ') ?? [];
  return names.filter((name) => name !== 'key' || !path.includes('{key}'));
}

describe('the authorization test matrix', () => {
  it.each(operations)('covers every option of $method $path', async (operation) => {
    const { method, path, parameters, requestBody, own } = operation;
    const options = [
      ...parameters.map(({ name }) => name),
      ...(await acceptedParameters(method, path)),
      ...fieldsOfSchema(requestBody?.content['application/json']?.schema ?? {}),
    ];
    const covered = new Set(own.flatMap(optionsOf));
    expect(own).not.toEqual([]);
    expect(options.filter((option) => !covered.has(option))).toEqual([]);
  });

  it('has an entry for every route that Express serves', () => {
    expect(routesWithoutEntry(createStatusApp({ authorizer: null } as StatusAppOptions), entries)).toEqual(
      [],
    );
  });

  it('has an entry for every HTTP method that a worker accepts', async () => {
    const routeOf = (entry: Entry) => pathOf(entry).replace(/^(\/v1\/\w+\/).+/, '$1k');
    const known = new Set(entries.map((entry) => `${entry.method} ${routeOf(entry)}`));
    for (const target of new Set(entries.map(routeOf)))
      for (const method of methods.filter((one) => !known.has(`${one} ${target}`))) {
        const { status } = await secured.send({ method, target }, admin);
        expect(`${method} ${target} ${status}`).toMatch(/ 40[45]$/);
      }
  });
});

/** Returns the status with which a caller must be rejected, or null if the request is permitted. */
function rejectionOf({ requires }: Entry, { permissions }: Caller): number | null {
  if (requires === 'public') return null;
  if (permissions === null) return 401;
  return requires !== 'all' && requires.every((one) => permissions.includes(one)) ? null : 403;
}

/** Sends a request and returns its response, and whether it changed data. */
async function attempt(entry: Entry, token: string | null) {
  const before = new Map(secured.store.rows);
  const headers: Record<string, string> = { ...entry.headers, ...commonHeaders };
  const isMultiplexed = entry.target === '/v1/multiplex';
  if (isMultiplexed) delete headers['Idempotency-Key'];
  const { status, text } = await secured.send({ ...entry, headers }, token);
  const enclosedStatus = isMultiplexed ? /"index":0,"status":(\d+)/.exec(text)?.[1] : undefined;
  return {
    status: Number(enclosedStatus ?? status),
    text,
    isApplied: !isDeepStrictEqual(before, secured.store.rows),
  };
}

const auditedWrites = () => secured.audit.filter(({ audit }) => audit === 'allowed');

async function checkCaller(entry: Entry, caller: Caller, isRetry: boolean): Promise<void> {
  secured.reset();
  if (isRetry) await attempt(entry, admin);
  secured.audit.length = 0;
  const { status, text, isApplied } = await attempt(entry, caller.token);
  const rejection = rejectionOf(entry, caller);
  const isAudited = auditedWrites().some(({ subject }) => subject.startsWith(`${caller.name} via`));
  // An error may repeat the version that the request asked for.
  const leaks = findLeaks(
    text.replaceAll(/(?<=version=)[\d-]+/.exec(entry.target + (entry.body ?? ''))?.[0] ?? '', ''),
    caller.permissions,
  );
  const found = { caller: caller.name, isRetry, status, leaks };
  const permitted = isRetry && status < 400 ? status : entry.status;
  expect(found).toEqual({ ...found, status: rejection ?? permitted, leaks: [] });
  if (isApplied)
    expect({ ...found, rejection, isAudited }).toEqual({ ...found, rejection: null, isAudited: true });
}

/** Pipelines a write behind a read, and resets the connection after the write is applied. */
async function checkDisconnect(entry: Entry): Promise<void> {
  secured.reset();
  secured.pausedWrites = [];
  const token = secured.limitedToken({ requestsPerSecond: 1 });
  let isClosed = false;
  secured.api.api.server.once('connection', (socket) => socket.once('close', () => (isClosed = true)));
  const connection = secured.api.connect();
  const read = { method: 'GET', target: '/v1/kv/absent' };
  connection.send(serialize(read, admin) + serialize(entry, token));
  await until(() => (secured.pausedWrites?.length ?? 0) > 0);
  connection.socket.resetAndDestroy();
  await until(() => isClosed);
  secured.releaseWrites();
  await until(() => auditedWrites().length > 0);
  const subject = expect.stringMatching(/^limited via/) as unknown;
  expect(auditedWrites()[0]).toMatchObject({ subject, address: '127.0.0.1' });
  expect((await secured.send(read, token)).status).toBe(429);
}

describe('authorization tests for every set of permissions', () => {
  const titled = entries.map((entry) => {
    const { method, target, headers = {}, body = '' } = entry;
    return [[method, target, ...Object.entries(headers).flat(), body].join(' '), entry] as const;
  });

  it.each(titled)('%s', async (_title, entry) => {
    secured.reset();
    const { status, isApplied } = await attempt(entry, admin);
    expect(status).toBe(entry.status);
    for (const caller of callers) {
      await checkCaller(entry, caller, false);
      // A retry of another client's request must not reveal that client's response.
      if (isApplied) await checkCaller(entry, caller, true);
    }
    if (isApplied) await checkDisconnect(entry);
  });

  it('use a leak detector that finds the planted secret values in an administrator’s export', async () => {
    secured.reset();
    const { text } = await secured.send({ method: 'GET', target: '/v1/export' }, admin);
    expect(findLeaks(text, [])).toEqual(['918273645', 'canary-b', 'canary-c']);
  });
});
