/**
 * Tests the status page in a browser against a real cluster, including how it shows a worker failure.
 *
 * @level full
 */
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser } from 'playwright-core';
import { ProcessCluster } from '../harness/cluster.js';
import { launchChromium, WatchedPage } from './chromium.js';
import { describeWith } from '../../support/conditional-tests.js';

jest.setTimeout(300_000);

const waitMs = 120_000;
const keys = 40;
let browser: Browser;
let cluster: ProcessCluster;
const open: WatchedPage[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start([
    ...['--partitions', '64', '--no-restart', '--replacement-delay', '8s'],
    ...['--heartbeat-timeout', '7s', '--peer-idle-timeout', '30s'],
  ]);
  browser = await launchChromium();
  await write();
});
afterAll(async () => {
  await browser.close();
  await cluster.stop();
});
afterEach(async () => {
  for (const page of open.splice(0)) await page.close();
});

async function write(): Promise<void> {
  const { workers } = await cluster.status();
  const url = workers.find(({ state }) => state === 'ready')?.url ?? '';
  for (let key = 0; key < keys; key += 1) {
    await fetch(`${url}/v1/kv/key-${key}`, { method: 'PUT', body: `value ${key}` });
  }
}

const themes = ['light', 'dark'] as const;
const widths = [390, 1_440];

async function view(colorScheme: 'light' | 'dark', width: number): Promise<WatchedPage> {
  const watched = await WatchedPage.open(browser, `${cluster.controller}/`, {
    colorScheme,
    viewport: { width, height: 844 },
  });
  open.push(watched);
  await watched.page.locator('body[data-link="live"]').waitFor({ timeout: waitMs });
  return watched;
}

async function expectNoViolations(watched: WatchedPage): Promise<void> {
  expect(await watched.policyViolations()).toEqual([]);
  expect(watched.consoleErrors).toEqual([]);
}

describeWith('chromium')('the status page', () => {
  it.each(themes.flatMap((theme) => widths.map((width) => [theme, width] as const)))(
    'passes accessibility checks in the %s theme at %d px',
    async (theme, width) => {
      const watched = await view(theme, width);
      const { page } = watched;
      await page.locator('body[data-condition="healthy"]').waitFor({ timeout: waitMs });
      await page.fill('#key', 'user-{42}/cart');
      await page.getByRole('button', { name: 'worker-1' }).click();
      expect(await watched.axeViolations()).toEqual([]);
      const overflow = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
      expect(overflow).toBeLessThanOrEqual(0);
      await expectNoViolations(watched);
    },
  );

  it('the status page shows the same partition and primary for a key as the workers report', async () => {
    const { page } = await view('light', 1_440);
    for (const key of ['greeting', 'user-{42}/cart', 'naïve ключ']) {
      await page.fill('#key', key);
      const { partition, primary } = await cluster.explain(encodeURIComponent(key));
      await page.getByText(new RegExp(`^Partition ${partition}: .*Primary ${primary}, `)).waitFor();
    }
    expect(await page.locator('#key-answer').innerText()).not.toContain('tag');
  });

  it('the status page clears the key lookup field when the user clicks the ring diagram', async () => {
    const { page } = await view('light', 1_440);
    await page.fill('#key', 'greeting');
    await page.getByText(/^Partition \d+: /).waitFor();
    const dial = page.getByRole('slider');
    const { width = 0, height = 0 } = (await dial.boundingBox()) ?? {};
    // There is no partition at the center.
    await dial.click({ position: { x: width / 2, y: height / 2 } });
    await page.getByText('Enter a key, or select a partition').waitFor();
    expect(await page.inputValue('#key')).toBe('');
    await page.fill('#key', 'greeting');
    await dial.click({ position: { x: width - 12, y: height / 2 } });
    await page.getByText(/^Partition 1[56]: /).waitFor();
    expect(await page.inputValue('#key')).toBe('');
  });

  it('the status page shows whether each worker is safe to restart', async () => {
    const { page } = await view('light', 1_440);
    await page.getByText('Any one worker can be restarted now.').waitFor({ timeout: waitMs });
    expect(await page.locator('td.restart').allInnerTexts()).toEqual(['safe', 'safe', 'safe', 'safe']);
    expect(await page.locator('.top .facts').innerText()).toMatch(/Fault tolerance\s+worker/);
  });

  it('the status page is fully operable by keyboard', async () => {
    const { page } = await view('dark', 1_440);
    const reached: string[] = [];
    for (let step = 0; step < 12; step += 1) {
      await page.keyboard.press('Tab');
      reached.push(
        await page.evaluate<string>(
          '(({ id, ariaLabel, textContent }) => id || ariaLabel || textContent)(document.activeElement)',
        ),
      );
    }
    const workers = ['worker-1', 'worker-2', 'worker-3', 'worker-4'];
    expect(reached.slice(0, 10)).toEqual([
      'Skip to the workers',
      ...['Cluster', 'Data'],
      'Partition',
      'key',
      ...workers,
      'Events, newest first',
    ]);
    await page.getByRole('slider').focus();
    await page.keyboard.press('ArrowRight');
    await page.keyboard.press('ArrowRight');
    await page.getByText(/^Partition 1: /).waitFor();
    expect(await page.getByRole('slider').getAttribute('aria-valuetext')).toMatch(/^Partition 1: /);
    await page.getByRole('button', { name: 'worker-3' }).focus();
    await page.keyboard.press('Enter');
    await page.locator('.lane.dim').first().waitFor();
    expect(await page.locator('.lane.dim').count()).toBe(3);
  });

  it('the status page shows a failover and the recovery to full replication without a reload', async () => {
    const watched = await view('light', 1_440);
    const { page } = watched;
    await page.locator('body[data-condition="healthy"]').waitFor({ timeout: waitMs });
    await page.evaluate('globalThis.neverReloaded = true');
    const { primary } = await cluster.explain('key-1');
    const row = page.locator('tr', { has: page.getByRole('button', { name: primary }) });
    // Operations can finish between two checks, so the page records each one that it displays.
    await page.evaluate(`{
      globalThis.operations = new Set();
      new MutationObserver(() => {
        for (const { dataset, textContent } of document.querySelectorAll('.work'))
          operations.add(dataset.kind + ': ' + textContent);
      }).observe(document.body, { subtree: true, childList: true, characterData: true });
    }`);
    process.kill(await cluster.pidOf(primary), 'SIGKILL');
    await row.getByText('unreachable', { exact: true }).waitFor({ timeout: waitMs });
    const events = page.getByRole('region', { name: 'Events', exact: true });
    await events.getByText(`${primary} is unreachable: `).waitFor({ timeout: waitMs });
    await events
      .getByText(/^(Warning: )?\d+ partitions? failed over in \d+ ms$/)
      .first()
      .waitFor({ timeout: waitMs });
    await cluster.settled([primary]);
    await events
      .getByText(/^All 64 partitions are fully replicated after /)
      .first()
      .waitFor({ timeout: waitMs });
    await page.locator('body[data-condition="healthy"]').waitFor({ timeout: waitMs });
    await row.locator('td.replicas', { hasText: /^0$/ }).waitFor({ timeout: waitMs });
    const operations = await page.evaluate<string[]>('[...operations]');
    expect(operations).toContainEqual(expect.stringContaining(`${primary} is unavailable`));
    expect(operations).toContainEqual(expect.stringMatching(/^copy: /));
    await write();
    // A flat line has no height and counts as hidden, so wait for the path to have a second point.
    const line = page.locator('.chart .p50[d*="L"]');
    await line.waitFor({ state: 'attached', timeout: waitMs });
    expect(await page.evaluate('globalThis.neverReloaded')).toBe(true);
    await expectNoViolations(watched);
    expect(await watched.axeViolations()).toEqual([]);
  });

  it('the status page reports a lost connection to the controller, and resumes when the controller returns', async () => {
    const { page } = await view('dark', 390);
    const pid = await cluster.controllerPid();
    process.kill(pid, 'SIGSTOP');
    await page.locator('body[data-link="lost"]').waitFor({ timeout: waitMs });
    await page.getByText('Disconnected from the controller').waitFor();
    process.kill(pid, 'SIGCONT');
    await page.locator('body[data-link="live"]').waitFor({ timeout: waitMs });
    await page.getByText('Disconnected from the controller').waitFor({ state: 'hidden' });
  });
});
