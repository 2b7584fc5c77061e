/**
 * Checks the status page for accessibility violations and horizontal overflow in every cluster state.
 *
 * @level full
 */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser } from 'playwright-core';
import { describeWith } from '../../support/conditional-tests.js';
import { launchChromium, WatchedPage } from './chromium.js';
import { SnapshotServer } from './snapshot-server.js';
import { buildSnapshot, exampleSnapshots } from './example-snapshots.js';

jest.setTimeout(300_000);

let browser: Browser;
let server: SnapshotServer;
beforeAll(async () => {
  server = await SnapshotServer.start(buildSnapshot({ workers: 4, partitions: 64 }));
  browser = await launchChromium();
});
afterAll(async () => {
  await browser.close();
  server.stop();
});

describeWith('chromium')('the status page', () => {
  it.each([
    ['light', 1_440],
    ['dark', 390],
  ] as const)(
    'is accessible, does not overflow and shows latency without scrolling, in the %s theme at %d px',
    async (colorScheme, width) => {
      const watched = await WatchedPage.open(browser, server.url, {
        colorScheme,
        viewport: { width, height: 900 },
      });
      const { page } = watched;
      for (const [index, [name, snapshot]] of Object.entries(exampleSnapshots).entries()) {
        const { head, ...rest } = snapshot();
        server.show({ ...rest, head: { ...head, ringVersion: 100 + index } });
        await page
          .getByRole('banner')
          .getByText(String(100 + index), { exact: true })
          .waitFor();
        const overflow = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
        expect([name, overflow, await watched.axeViolations()]).toEqual([name, 0, []]);
        const chart = await page.getByRole('region', { name: 'Quorum write latency' }).boundingBox();
        expect(chart === null ? Infinity : chart.y + chart.height).toBeLessThan(700);
      }
      expect([...watched.consoleErrors, ...(await watched.policyViolations())]).toEqual([]);
      await watched.close();
    },
  );
});
