/**
 * Tests the status page of a standby operator, and of an active operator that has no cluster yet.
 *
 * @level full
 */
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser } from 'playwright-core';
import { StatusPage } from '../../../operator/status-page/status-page.js';
import { createStatusServer } from '../../../operator/status-server.js';
import { SystemTimers } from '../../../operator/system-timers.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { launchChromium, WatchedPage } from './chromium.js';
import { describeWith } from '../../support/conditional-tests.js';
import type { Listener } from '../../../platform/admission/listener.js';

jest.setTimeout(180_000);

const controller = 'kv-operator-7d9f-abcde';
const other = 'kv-operator-7d9f-fghij';
const nothingSeen = { safety: () => null, dataBrowser: () => null };
let browser: Browser;
let listener: Listener;
let active = other;
let url = '';

beforeAll(async () => {
  const page = new StatusPage({
    streamId: 'stream',
    source: { controller, heartbeatTimeoutMs: 1_500, controllerView: () => null, active: () => active },
    fetchActivity: () => Promise.reject(new Error('nobody')),
    timers: new SystemTimers(),
  });
  const status = () => {
    throw new Error('not asked for here');
  };
  listener = createStatusServer({
    id: controller,
    source: { status, ring: () => null, ...nothingSeen, pidOf: () => null, notReady: () => null },
    metrics: new Metrics(),
    logger: createLogger({ level: 'silent', format: 'json', fields: {} }),
    viewers: page.viewers,
  });
  await new Promise<void>((resolve) => listener.server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(listener.server.address() as AddressInfo).port}/`;
  browser = await launchChromium();
});
afterAll(async () => {
  await browser.close();
  listener.close();
});

describeWith('chromium')('the status page of an operator without a cluster', () => {
  it.each(['light', 'dark'] as const)(
    'shows the active operator, then the takeover, in the %s theme',
    async (colorScheme) => {
      active = other;
      const watched = await WatchedPage.open(browser, url, {
        colorScheme,
        viewport: { width: 390, height: 844 },
      });
      const { page } = watched;
      await page.getByRole('heading', { name: 'This operator is on standby' }).waitFor();
      await page.getByText(`kubectl port-forward pod/${other} 7400:8081`).waitFor();
      expect(await page.getByRole('slider').count()).toBe(0);
      expect(await watched.axeViolations()).toEqual([]);
      active = controller;
      await page.locator('body[data-condition="starting"]').waitFor();
      await page.getByText('not initialized', { exact: true }).waitFor();
      expect(await page.locator('#message').innerText()).toBe(
        'initializing, waiting for the KvorumCluster object',
      );
      expect(await watched.axeViolations()).toEqual([]);
      expect(await watched.policyViolations()).toEqual([]);
      expect(watched.consoleErrors).toEqual([]);
      await page.getByRole('link', { name: 'Data' }).click();
      await page.getByText('run `kubectl kvorum ui` to open it.').waitFor();
      expect(await page.evaluate('document.contentType')).toBe('text/plain');
      await watched.close();
    },
  );
});
