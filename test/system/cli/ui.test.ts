/**
 * Tests `kvorum ui`, which serves the web UI and the status page at one address, only to the user who started
 * it.
 *
 * @level gate
 */
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { RunningApi } from '../../integration/api/running-api.js';
import { kvorum } from './command.js';
import { stopUiProcesses, openUi, startUi } from './ui-session.js';

jest.setTimeout(120_000);

let store: RunningApi;
beforeAll(async () => {
  store = await new RunningApi({}, { allowedHosts: [] }).start();
});
afterAll(() => store.stop());
afterEach(stopUiProcesses);

it('`kvorum ui` serves the web UI and proxies reads and writes', async () => {
  const address = await startUi(['--endpoint', `http://127.0.0.1:1,${store.url('')}`]);
  const fetchUi = await openUi(address);
  const page = await fetchUi('/ui/');
  expect(page.headers.get('content-security-policy')).toContain("script-src 'self'");
  expect(await page.text()).toContain('data.css');
  const headers = { 'Idempotency-Key': 'once', 'Content-Type': 'text/plain', 'If-None-Match': '*' };
  expect((await fetchUi('/v1/kv?key=a/../b', { method: 'PUT', body: 'kept', headers })).status).toBe(201);
  const found = await fetchUi('/v1/kv?key=a/../b');
  expect([await found.text(), found.headers.get('content-type')]).toEqual(['kept', 'text/plain']);
  expect((await fetchUi('/v1/kv?key=none')).status).toBe(404);
  // No controller address is configured.
  expect(await (await fetchUi('/ui/links.json')).json()).toEqual({ livePage: null });
  expect((await fetchUi('/')).headers.get('location')).toBe('/ui/');
});

it('`kvorum ui` serves the status page that a worker points to only if that page belongs to the same cluster', async () => {
  const known = { ports: [1] };
  const controller = createServer((request, response) => {
    const workers = known.ports.map((port) => ({ url: `http://127.0.0.1:${port}` }));
    response.end(
      request.url === '/v1/status' ? JSON.stringify({ workers, reportedBy: 'c' }) : 'the live page',
    );
  });
  await new Promise<void>((resolve) => controller.listen(0, '127.0.0.1', resolve));
  const statusPage = `http://localhost:${(controller.address() as AddressInfo).port}/`;
  const configured = await new RunningApi({}, { allowedHosts: [], statusPageUrl: statusPage }).start();
  try {
    const ofAnother = await openUi(await startUi(['--endpoint', configured.url('')]));
    expect((await ofAnother('/')).headers.get('location')).toBe('/ui/');
    known.ports.push(configured.port);
    const own = await openUi(await startUi(['--endpoint', configured.url('')]));
    expect(await (await own('/')).text()).toBe('the live page');
  } finally {
    await configured.stop();
    controller.close();
  }
});

it('`kvorum ui` requires the secret URL and rejects cross-origin requests', async () => {
  const address = await startUi(['--endpoint', store.url('')]);
  const { origin } = new URL(address);
  expect((await fetch(`${origin}/v1/keys`)).status).toBe(403);
  expect((await fetch(`${origin}/open/guessed`, { redirect: 'manual' })).status).toBe(403);
  const fetchUi = await openUi(address);
  expect((await fetchUi('/v1/keys')).status).toBe(200);
  const foreign = { Origin: 'https://elsewhere.example', 'Sec-Fetch-Site': 'cross-site' };
  expect((await fetchUi('/v1/keys', { headers: foreign })).status).toBe(403);
});

it('`kvorum ui` exits with 3 if the cluster is unreachable', async () => {
  const gone = await new RunningApi().start();
  await gone.stop();
  const ended = await kvorum(['ui', '--no-open', '--endpoint', gone.url(''), '--timeout', '5s']);
  expect(ended).toMatchObject({ code: 3, stderr: expect.stringContaining('No response from') });
  expect((await kvorum(['ui', '--port', 'x'])).code).toBe(2);
});
