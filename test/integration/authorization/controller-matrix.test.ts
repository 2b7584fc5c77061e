/**
 * The controller's authorization matrix, in local mode and in Kubernetes mode.
 *
 * @level gate
 */
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { ClientTls } from '../../../node/rest/server/client-tls.js';
import { createBackupAuthorizer } from '../../../operator/backup/backup-authorizer.js';
import type { BackupRoutesOptions } from '../../../operator/backup/backup-routes.js';
import { StatusPage } from '../../../operator/status-page/status-page.js';
import {
  createControllerApp,
  createStatusServer,
  type StatusSource,
} from '../../../operator/status-server.js';
import { SystemTimers } from '../../../operator/system-timers.js';
import { createWriteAccessProof } from '../../../platform/access/write-access-challenge.js';
import { listenOnAddress } from '../../../platform/listen.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { parseTarget } from '../../../core/backup/target-spec.js';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildRing } from '../../support/ring-builder.js';
import { RunningApi } from '../api/running-api.js';
import { methods, routesWithoutEntry } from './express-routes.js';
import { admin, callers, SecuredApi, send, type HttpRequest } from './secured-api.js';
import { testKeys } from '../../support/cluster-keys.js';

const get = (...targets: string[]) => targets.map((target): HttpRequest => ({ method: 'GET', target }));
const views = get(
  ...['/', '/page/stream', '/ui/', '/v1/status', '/v1/restart-safety', '/v1/ring'],
  ...['/livez', '/readyz', '/startupz', '/metrics'],
);
const backupViews = get('/v1/backups', '/v1/backups/first');
const startBackup = {
  method: 'POST',
  target: '/v1/backups',
  headers: { 'Content-Type': 'application/json' },
};

const secured = new SecuredApi();
const open = new RunningApi({}, { tls: new ClientTls('none', null, testKeys) });
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-matrix-'));
const logLines: string[] = [];
let workerUrls: string[] = [];
let backupsStarted = 0;

const backups = {
  authorize: createBackupAuthorizer(testKeys, () => workerUrls),
  backups: {
    start: () => ({ id: `backup-${(backupsStarted += 1)}` }),
    progress: (id: string) => ({ id }),
    current: null,
    recent: [],
  },
  ...{ scheduler: null, log: { restorable: null }, target: parseTarget('/backups'), recipients: [] },
} as unknown as BackupRoutesOptions;

function controllerWith(options: { backups?: BackupRoutesOptions; isLoopbackOnly?: boolean }) {
  const source = {
    ...{ status: () => ({ workers: [] }), ring: () => buildRing(7, 3, 'a'), safety: () => [] },
    ...{ dataBrowser: () => 'http://localhost/ui/', pidOf: () => null, notReady: () => null },
  } as unknown as StatusSource;
  const { viewers } = new StatusPage({
    streamId: 'stream',
    source: { controller: 'c', heartbeatTimeoutMs: 1_500, controllerView: () => null, active: () => 'c' },
    fetchActivity: () => Promise.reject(new Error('there are no workers')),
    timers: new SystemTimers(),
  });
  const write = (line: string) => void logLines.push(line);
  const logger = createLogger({ level: 'info', format: 'json', fields: {}, write });
  const settings = () => ({ id: 'c', source, metrics: new Metrics(), logger, viewers, ...options });
  return { listener: createStatusServer(settings()), app: createControllerApp(settings()) };
}

const local = { mode: 'local', ...controllerWith({ backups }), port: 0 };
const kubernetes = { mode: 'Kubernetes', ...controllerWith({ isLoopbackOnly: true }), port: 0 };

beforeAll(async () => {
  await Promise.all([secured.api.start(), open.start()]);
  local.port = await listenOnAddress(local.listener.server, '127.0.0.1', 0);
  kubernetes.port = await listenOnAddress(kubernetes.listener.loopbackServer, '127.0.0.1', 0);
});
afterAll(async () => {
  for (const { listener } of [local, kubernetes]) listener.close();
  await Promise.all([secured.api.stop(), open.stop()]);
  rmSync(directory, { recursive: true });
});

describe.each([
  ['local', local, [...views, ...backupViews], [startBackup]],
  ['Kubernetes', kubernetes, views, []],
] as const)('controller authorization in %s mode', (_mode, controller, readOnly, mutations) => {
  const entries = [...readOnly, ...mutations];

  it('the authorization test matrix has an entry for every controller route', () => {
    expect(routesWithoutEntry(controller.app, entries)).toEqual([]);
  });

  it('the controller’s status endpoints need no token for reading, and reject unsupported HTTP methods', async () => {
    const before = backupsStarted;
    for (const { target } of [...views, ...backupViews])
      for (const method of methods) {
        const isEntry = (entry: HttpRequest) => entry.method === method && entry.target === target;
        if (mutations.some(isEntry)) continue;
        const { status } = await send(controller.port, { method, target }, null);
        // Express responds to OPTIONS automatically for a nested router.
        const rejected = method === 'OPTIONS' ? / (?:200|40[45])$/ : / 40[45]$/;
        expect(`${method} ${target} ${status}`).toMatch(readOnly.some(isEntry) ? / (?:200|307)$/ : rejected);
      }
    expect(backupsStarted).toBe(before);
  });
});

it('on Kubernetes, the controller serves only probes and metrics on its network port, even to a proxy in the pod', async () => {
  const { listener } = controllerWith({ isLoopbackOnly: true });
  const port = await listenOnAddress(listener.server, '127.0.0.1', 0);
  const served: string[] = [];
  for (const view of views) if ((await send(port, view, null)).status !== 403) served.push(view.target);
  listener.close();
  expect(served).toEqual(['/livez', '/readyz', '/startupz', '/metrics']);
});

describe.each(['the configured target', 'a directory'])('a backup to %s', (destination) => {
  async function attempt(workers: string[], token: string | null) {
    workerUrls = workers;
    const named =
      destination === 'a directory'
        ? { folder: directory, proof: (await createWriteAccessProof(directory)).text }
        : {};
    const before = backupsStarted;
    const { status } = await send(local.port, { ...startBackup, body: JSON.stringify(named) }, token);
    return { status, started: backupsStarted - before };
  }
  const unreachable = 'http://127.0.0.1:1';

  it('a backup request is rejected unless the caller has read permission for all keys', async () => {
    for (const { name, token, permissions } of callers) {
      const expected = { name, status: permissions === null ? 401 : 403, started: 0 };
      expect({ name, ...(await attempt([secured.api.url('')], token)) }).toEqual(expected);
    }
  });

  it('a backup request from a caller that may read all keys is accepted and logged, even if a worker is down', async () => {
    expect(await attempt([unreachable, secured.api.url('')], admin)).toEqual({ status: 202, started: 1 });
    expect(logLines.at(-1)).toContain('"subject":"admin via the token');
  });

  it('a backup request needs no token when access control is disabled', async () => {
    expect(await attempt([open.url('')], null)).toEqual({ status: 202, started: 1 });
  });

  it('a backup request fails with 503 if no worker is available to check the caller’s permissions', async () => {
    for (const workers of [[], [unreachable]])
      expect(await attempt(workers, admin)).toEqual({ status: 503, started: 0 });
  });
});
