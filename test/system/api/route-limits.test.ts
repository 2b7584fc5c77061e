/**
 * Misuses every route in every way, one at a time. `npm run bench -- misbehaving-clients` runs the same cases
 * concurrently under a memory limit.
 *
 * @level full
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { createBackupFileServer } from '../../../backup/targets/backup-file-server.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { dataRoutes } from '../../../node/rest/data-routes.js';
import { createOpsApp, createOpsServer } from '../../../node/rest/ops-server.js';
import { createStatusApp, type StatusAppOptions } from '../../../node/rest/routes/status-routes.js';
import { createControllerApp, type StatusServerOptions } from '../../../operator/status-server.js';
import { RequestErrorBoundary } from '../../../platform/http/request-error-boundary.js';
import { listenOnAddress } from '../../../platform/listen.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { dial } from '../../../platform/stream/transport.js';
import {
  behaviors,
  isDefect,
  send,
  storeFixtures,
  type Outcome,
} from '../../../tools/bench/abuse/behaviors.js';
import { backupServerCases, routeCases, type RouteCase } from '../../../tools/bench/abuse/route-cases.js';
import { pathOf, routesWithoutEntry } from '../../integration/authorization/express-routes.js';
import { testKeys } from '../../support/cluster-keys.js';
import { until } from '../../support/until.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(180_000);

const cases = routeCases();
const metrics = new Metrics();
const logger = createLogger({ level: 'error', format: 'json', fields: {}, write: () => undefined });
const faults = new RequestErrorBoundary(logger, metrics);
const probeOptions = { metrics, probes: { live: () => null, ready: () => null, started: () => null } };

describe('tools/bench/abuse/route-cases.ts has a case for', () => {
  const requestsTo = (name: RouteCase['listener']) =>
    cases
      .filter(({ listener }) => listener === name)
      .map(({ largestResponse: { method, target } }) => ({ method, target }));

  it.each([...dataRoutes])('every method of $path', ({ path, pathItem }) => {
    const pattern = new RegExp(`^${path.replace(/\{\w+\}/, '.+')}$`);
    const covered = requestsTo('worker').filter((request) => pattern.test(pathOf(request)));
    const declared = Object.keys(pathItem).filter((name) => name !== 'parameters');
    expect(covered.map(({ method }) => method.toLowerCase()).sort()).toEqual(declared.sort());
  });

  it('every Express route', () => {
    const controller = { metrics: new Metrics(), backups: {} } as StatusServerOptions;
    expect([
      ...routesWithoutEntry(createStatusApp({ authorizer: null } as StatusAppOptions), requestsTo('worker')),
      ...routesWithoutEntry(createOpsApp(probeOptions, faults), requestsTo('operations')),
      ...routesWithoutEntry(createControllerApp(controller), requestsTo('controller')),
    ]).toEqual([]);
  });
});

function unexpectedResponses(behavior: string, outcomes: Outcome[]): string[] {
  return outcomes.flatMap((outcome) => {
    const { request, status, text } = outcome;
    // A server may disconnect a client that pipelines too much.
    const isExpected = request.statuses.includes(status) || (behavior === 'pipelining' && status === 0);
    return isExpected && !isDefect(outcome) ? [] : `${request.name}: ${text}`;
  });
}

describe('a cluster', () => {
  let cluster: ProcessCluster;
  let urls: Record<RouteCase['listener'], URL>;
  // The workers of a local cluster have no operations port.
  const operations = createOpsServer(probeOptions, faults);

  beforeAll(async () => {
    cluster = await ProcessCluster.start([
      ...longTimeouts,
      ...['--workers', '1', '--partitions', '4', '--request-deadline', '20s', '--no-restart'],
    ]);
    await once(operations.server.listen(0, '127.0.0.1'), 'listening');
    urls = {
      worker: new URL(cluster.workerUrl(0)),
      operations: new URL(`http://127.0.0.1:${(operations.server.address() as AddressInfo).port}`),
      controller: new URL(cluster.controller),
    };
    await storeFixtures(urls.worker);
  });
  afterAll(async () => {
    operations.close();
    await cluster.stop();
  });

  async function expectOthersToBeServed(url: URL): Promise<void> {
    const write = await fetch(new URL('/v1/kv/normal', urls.worker), { method: 'PUT', body: 'v' });
    const probe = await send({ url }, { name: 'probe', method: 'GET', target: '/readyz', statuses: [200] });
    expect([write.ok ? '' : await write.text(), probe.status]).toEqual(['', 200]);
  }

  describe.each(['close', 'keep-alive'])('a client that sends its whole body first (%s)', (connection) => {
    it.each([
      ['an invalid import option', '/v1/import?onConflict=merge', '', 400],
      ['an invalid import row', '/v1/import', '', 400],
      ['a forbidden origin', '/v1/import', 'Origin: https://other.example\r\n', 403],
      ['an unknown path', '/v1/imports', '', 404],
    ])('receives the error for %s', async (_, target, extra, status) => {
      const { host, hostname, port } = urls.worker;
      // More than the socket buffers hold.
      const body = Buffer.alloc(16 * 2 ** 20, 'invalid\n');
      const fields = `Host: ${host}\r\n${extra}Connection: ${connection}\r\nContent-Length: ${body.length}`;
      const socket = connect({ port: Number(port), host: hostname, allowHalfOpen: true });
      socket.write(`POST ${target} HTTP/1.1\r\n${fields}\r\n\r\n`);
      await once(socket.end(body), 'finish');
      expect((await readText(socket)).match(/HTTP\/1.1 \d+/g)).toEqual([`HTTP/1.1 ${status}`]);
    });
  });

  describe.each(cases)('$title', (route) => {
    it.each(Object.entries(behaviors))('%s', async (name, behave) => {
      const url = urls[route.listener];
      const outcomes = await behave({ url, stall: () => expectOthersToBeServed(url) }, route);
      expect(unexpectedResponses(name, outcomes)).toEqual([]);
      await expectOthersToBeServed(url);
      // Work that the client has left behind must end, and release its memory.
      await until(async (observe) => {
        const text = await (await fetch(new URL('/metrics', urls.worker))).text();
        return text
          .match(/^kvorum_memory_pool_utilization_ratio.*/gm)
          ?.every((line) => observe(line).endsWith(' 0'));
      });
    });
  });
});

describe('the backup server', () => {
  const host = '127.0.0.1';
  let directory: string;
  let servers: Server[];
  let url: URL;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'kvorum-routes-'));
    writeFileSync(join(directory, 'large'), Buffer.alloc(32 * 2 ** 20));
    const server = createBackupFileServer(new DirectoryTarget(directory), testKeys, () => undefined);
    const port = await listenOnAddress(server, host, 0);
    // Adds TLS with the cluster key, and passes backpressure on.
    const tunnel = createServer((plain) => {
      const secure = dial({ host, port }, testKeys.forAttempt(0));
      plain.on('error', () => undefined).on('close', () => secure.destroy());
      secure.on('close', () => plain.end().resume());
      plain.pipe(secure).pipe(plain);
    });
    servers = [server, tunnel];
    url = new URL(`http://${host}:${await listenOnAddress(tunnel, host, 0)}`);
  });
  afterAll(() => {
    for (const server of servers) server.close();
    rmSync(directory, { recursive: true, force: true });
  });

  async function expectOthersToBeServed(): Promise<void> {
    const upload = {
      name: 'upload',
      method: 'PUT',
      target: '/normal',
      body: Buffer.from('v'),
      statuses: [204],
    };
    expect(await send({ url }, upload)).toMatchObject({ status: 204 });
  }

  describe.each(backupServerCases())('$largestResponse.method $largestResponse.target', (route) => {
    it.each(Object.entries(behaviors))('%s', async (name, behave) => {
      const outcomes = await behave({ url, stall: expectOthersToBeServed }, route);
      // The server closes such a connection at once, so its error may not arrive.
      const isCutOff = ({ request, status }: Outcome) => request.name === 'oversized head' && status === 0;
      const answered = outcomes.filter((outcome) => !isCutOff(outcome));
      expect(unexpectedResponses(name, answered)).toEqual([]);
      await expectOthersToBeServed();
    });
  });
});
