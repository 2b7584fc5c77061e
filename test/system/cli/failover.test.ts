/**
 * Tests the commands that bypass the client library, when the first of their endpoints is faulty.
 *
 * @level gate
 */
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { RunningApi } from '../../integration/api/running-api.js';
import { hostileServer, serverFaults } from '../client/hostile-server.js';
import { kvorum } from './command.js';
import { openUi, startUi, stopUiProcesses } from './ui-session.js';

describe.each<[string, Parameters<typeof hostileServer>[0]]>([
  ['is silent', serverFaults['is silent']],
  ['is not ready', (socket) => socket.end('HTTP/1.1 503 Unavailable\r\nConnection: close\r\n\r\n')],
])('if the first endpoint %s', (_, fault) => {
  let healthy: RunningApi;
  let faulty: Awaited<ReturnType<typeof hostileServer>>;
  let flags: string[];

  beforeAll(async () => {
    healthy = await new RunningApi({}, { allowedHosts: [] }).start();
    faulty = await hostileServer(fault);
    flags = ['--endpoint', `${faulty.url},${healthy.url('')}`, '--timeout', '6s'];
  });

  afterAll(async () => {
    await stopUiProcesses();
    faulty.close();
    await healthy.stop();
  });

  it('`kvorum status` reads the status from the second', async () => {
    const { stdout, stderr } = await kvorum(['status', '-o', 'json', ...flags]);
    expect(stdout.toString() + stderr).toContain('"reportedBy"');
  });

  it('`kvorum ui` forwards requests to the second', async () => {
    const fetchUi = await openUi(await startUi(flags));
    expect((await fetchUi('/v1/keys')).status).toBe(200);
  });
});
