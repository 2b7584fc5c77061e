/**
 * Tests cross-origin requests to a worker from a real browser: they either all succeed or all fail.
 *
 * @level full
 */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser } from 'playwright-core';
import { RunningApi } from '../../integration/api/running-api.js';
import { launchChromium } from './chromium.js';

jest.setTimeout(180_000);

let browser: Browser;
let site: Server;
let origin = '';
const apis: RunningApi[] = [];

beforeAll(async () => {
  site = createServer((_request, response) => {
    response.setHeader('Content-Type', 'text/html');
    response.end('<!doctype html><title>another site</title>');
  });
  await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
  // `localhost` is a different site from the worker's `127.0.0.1`.
  origin = `http://localhost:${(site.address() as AddressInfo).port}`;
  browser = await launchChromium();
});
afterAll(async () => {
  await browser.close();
  await Promise.all(apis.map((api) => api.stop()));
  site.closeAllConnections();
  site.close();
});

/** Returns what a page's script observes for two writes, a read, a missing key and the status endpoint. */
async function useFromPage(allowedOrigins: string[]): Promise<unknown> {
  const api = await new RunningApi({}, { allowedOrigins }).start();
  apis.push(api);
  const page = await browser.newPage();
  await page.goto(origin);
  return page.evaluate(async (url) => {
    const seen: unknown[] = [];
    const request = async (path: string, init: RequestInit = {}) => {
      const reply = await fetch(`${url}${path}`, init);
      seen.push([reply.status, reply.headers.has('ETag'), (await reply.text()).slice(0, 5)]);
    };
    const key = `/v1/kv?${new URLSearchParams({ key: 'a/../b +é' }).toString()}`;
    const headers = { 'If-None-Match': '*', 'Idempotency-Key': '1', 'Content-Type': 'text/plain' };
    try {
      await request(key, { method: 'PUT', headers, body: 'hello' });
      await request(key, { method: 'PUT', headers: { 'If-None-Match': '*' }, body: 'again' });
      await request(key);
      await request('/v1/kv?key=none');
      await request('/v1/status');
    } catch (error) {
      seen.push((error as Error).message);
    }
    return seen;
  }, api.url(''));
}

it('a worker allows all browser requests from an allowed origin', async () => {
  expect(await useFromPage([origin])).toEqual([
    [201, true, '{"key'],
    [412, true, '{"typ'],
    [200, true, 'hello'],
    [404, false, '{"typ'],
    [200, false, '{\n  "'],
  ]);
});

it('a worker blocks browser requests from an origin that is not allowed', async () => {
  expect(await useFromPage(['http://localhost:1'])).toEqual(['Failed to fetch']);
});
