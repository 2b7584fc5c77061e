/**
 * Tests the data browser against a real cluster: browsing, editing and concurrent edits. Stored data is
 * untrusted, so it must only be rendered as text.
 *
 * @level full
 */
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser, Page } from 'playwright-core';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { launchChromium, WatchedPage } from './chromium.js';
import { describeWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

const markup = '<img src=x onerror="document.title=\'owned\'"><script>document.title="owned"</script>';
const hidden = 'odd/ a\u202eb<b>&amp;\n';
let browser: Browser;
let cluster: ProcessCluster;
const open: WatchedPage[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--workers', '3', '--partitions', '16']);
  browser = await launchChromium();
  await put('users/42', '{"name":"Ada","id":12345678901234567890}', 'application/json');
  await put('markup', markup, 'text/html');
  await put(hidden, 'odd');
  const rows = Array.from({ length: 130 }, (_, index) => ({
    ...{ op: 'put', value: String(index) },
    key: `many/${String(index).padStart(3, '0')}`,
  }));
  await fetch(`${cluster.workerUrl(0)}/v1/batch`, { method: 'POST', body: JSON.stringify(rows) });
});
afterAll(async () => {
  await browser.close();
  await cluster.stop();
});
afterEach(async () => {
  for (const page of open.splice(0)) await page.close();
});

/** Returns the key's URL on a different worker than the one that serves the web UI. */
function target(key: string): string {
  return `${cluster.workerUrl(1)}/v1/kv?${new URLSearchParams({ key }).toString()}`;
}

async function put(key: string, value: string, type = 'text/plain'): Promise<void> {
  const reply = await fetch(target(key), { method: 'PUT', body: value, headers: { 'Content-Type': type } });
  expect(reply.ok).toBe(true);
}

async function valueOf(key: string): Promise<string | null> {
  const reply = await fetch(target(key));
  return reply.ok ? reply.text() : null;
}

async function openBrowser(
  hash = '',
  { colorScheme = 'light', width = 1_440 }: { colorScheme?: 'light' | 'dark'; width?: number } = {},
): Promise<WatchedPage> {
  const watched = await WatchedPage.open(browser, `${cluster.workerUrl(0)}/ui/${hash}`, {
    colorScheme,
    viewport: { width, height: 844 },
  });
  open.push(watched);
  return watched;
}

const addressOf = (key: string) => `#${new URLSearchParams({ key }).toString()}`;
const shown = (page: Page) => page.getByRole('region', { name: 'Value', exact: true });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

describeWith('chromium')('the data browser', () => {
  it.each(
    (['light', 'dark'] as const).flatMap((theme) => [390, 1_440].map((width) => [theme, width] as const)),
  )('passes accessibility checks in the %s theme at %d px', async (colorScheme, width) => {
    const watched = await openBrowser('', { colorScheme, width });
    const { page } = watched;
    await page.getByRole('link', { name: 'users/' }).waitFor();
    expect(await watched.axeViolations()).toEqual([]);
    await page.getByRole('link', { name: 'users/' }).click();
    await page.getByRole('link', { name: '42' }).click();
    await shown(page).getByText('"name": "Ada"').waitFor();
    await button(page, 'History').click();
    await page.getByText('current', { exact: true }).waitFor();
    expect(await watched.axeViolations()).toEqual([]);
    await button(page, 'Edit').click();
    expect(await watched.axeViolations()).toEqual([]);
    const overflow = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
    expect(overflow).toBeLessThanOrEqual(0);
    expect(await watched.policyViolations()).toEqual([]);
    expect(watched.consoleErrors).toEqual([]);
  });

  it('the data browser renders HTML in keys and values as plain text', async () => {
    const watched = await openBrowser(addressOf('markup'));
    const { page } = watched;
    await shown(page).waitFor();
    expect(await shown(page).innerText()).toBe(markup);
    expect(await page.title()).toBe('markup – Kvorum');
    expect(await page.locator('img').count()).toBe(0);
    await page.goto(`${cluster.workerUrl(0)}/ui/${addressOf(hidden)}`);
    const title = page.locator('#key-title');
    await title.getByText('U+202E').waitFor();
    expect(await title.innerText()).toBe('odd/ aU+202Eb<b>&amp;U+000A');
    expect(await watched.policyViolations()).toEqual([]);
  });

  it('the data browser lists 100 keys per page and shows concurrent writes live', async () => {
    const { page } = await openBrowser('#in=many%2F');
    await page.getByText('Showing 100 entries').waitFor();
    await page.getByRole('link', { name: 'Next 100' }).click();
    await page.getByRole('link', { name: '129' }).waitFor();
    expect(await page.evaluate('scrollY')).toBe(0);
    expect(await page.locator('.row').count()).toBe(30);
    await page.locator('[data-live="live"]').waitFor();
    await put('many/130', 'new');
    await page.getByRole('link', { name: '130' }).waitFor();
    expect(await page.locator('.changed').count()).toBe(1);
    await page.fill('#prefix', 'many/01');
    await page.getByText('10 entries').waitFor();
    await page.keyboard.press('Escape');
    await page.locator('#prefix').press('Tab');
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await shown(page).waitFor();
    expect(page.url()).toContain('key=many%2F01');
  });

  it('the data browser can create, edit and delete a key, and restore an earlier version', async () => {
    const { page } = await openBrowser();
    await button(page, 'New key').click();
    // The form focuses its first field after it is painted, which could redirect the input of another field.
    await page.locator('form.edit input:focus').waitFor();
    await page.getByLabel('Key', { exact: true }).fill('notes/first');
    await page.getByLabel('Value', { exact: true }).fill('one');
    await button(page, 'Create').click();
    await shown(page).getByText('one').waitFor();
    await button(page, 'Edit').click();
    await page.getByLabel('Value', { exact: true }).fill('two');
    // Leaving the editor asks for confirmation, and the dialog is dismissed.
    await page.keyboard.press('Escape');
    await page.getByRole('link', { name: 'All keys' }).first().click();
    await button(page, 'Save').click();
    await shown(page).getByText('two').waitFor();
    expect(await valueOf('notes/first')).toBe('two');
    await button(page, 'Undo').click();
    await shown(page).getByText('one').waitFor();
    await button(page, 'Delete').click();
    await button(page, 'Delete').click();
    await page.getByText('Key deleted.').waitFor();
    expect(await valueOf('notes/first')).toBeNull();
    await button(page, 'Undo delete').click();
    await shown(page).getByText('one').waitFor();
    await button(page, 'History').click();
    await page
      .getByRole('button', { name: /^Show version/ })
      .nth(1)
      .click();
    const past = page.getByRole('heading', { name: /^Version \d/ });
    await past.waitFor();
    await button(page, 'Restore this version').click();
    await past.waitFor({ state: 'hidden' });
    await shown(page).getByText('two').waitFor();
    expect(await valueOf('notes/first')).toBe('two');
  });

  it('the data browser saves input that has not been painted yet', async () => {
    await put('unpainted', 'old');
    const { page } = await openBrowser(addressOf('unpainted'));
    await button(page, 'Edit').click();
    await button(page, 'Save').click({ trial: true });
    await page.evaluate(`{
      const field = document.querySelector('textarea');
      field.value = 'new';
      field.dispatchEvent(new Event('input', { bubbles: true }));
      setTimeout(() => field.form.requestSubmit());
    }`);
    await page.getByText('Saved.').waitFor();
    expect(await valueOf('unpainted')).toBe('new');
  });

  it.each([
    ['Edit', 'Save', 'upload-edited'],
    ['New key', 'Create', 'upload-created'],
  ])('the %s form stores only the last selected file, once it has been read', async (form, action, key) => {
    await put('upload-edited', 'old');
    const { page } = await openBrowser(addressOf('upload-edited'));
    await button(page, form).click();
    await page.locator('form.edit :focus').waitFor();
    if (form === 'New key') await page.getByLabel('Key', { exact: true }).fill(key);
    // Simulates a slow drive: the test decides when and how each read completes.
    await page.evaluate(`{
      window.reads = {};
      File.prototype.arrayBuffer = async function () {
        const bytes = await Blob.prototype.arrayBuffer.call(this);
        await new Promise((resolve, reject) => (reads[this.name] = { resolve, reject }));
        return bytes;
      };
    }`);
    const select = async (name: string) => {
      const file = { name, mimeType: 'text/plain', buffer: Buffer.from(name) };
      await page.getByLabel('Upload file').setInputFiles(file);
      await until(() => page.evaluate<boolean>(`'${name}' in reads`));
    };
    await select('unreadable');
    expect(await button(page, action).isDisabled()).toBe(true);
    await page.evaluate('reads.unreadable.reject(new Error())');
    await page.getByText('Cannot read unreadable.').waitFor();
    expect(await button(page, action).isDisabled()).toBe(true);

    await select('first');
    await select('second');
    await page.evaluate('reads.second.resolve()');
    await page.evaluate('reads.first.resolve()');
    await button(page, action).click();
    await page.locator('form.edit').waitFor({ state: 'detached' });
    expect(await valueOf(key)).toBe('second');
  });

  it('the data browser shows both values when an edit conflicts with another client’s write', async () => {
    await put('shared', 'at first');
    const { page } = await openBrowser(addressOf('shared'));
    await button(page, 'Edit').click();
    await page.getByLabel('Value', { exact: true }).fill('mine');
    await put('shared', 'theirs');
    await page.getByText('Another client changed this value').waitFor();
    await button(page, 'Save').click();
    await page.getByText('theirs').waitFor();
    await page.getByText('mine').waitFor();
    expect(await valueOf('shared')).toBe('theirs');
    await button(page, 'Overwrite').click();
    await shown(page).getByText('mine').waitFor();
    expect(await valueOf('shared')).toBe('mine');
    await button(page, 'Undo').click();
    await shown(page).getByText('theirs').waitFor();
    await button(page, 'Delete').click();
    await put('shared', 'newer');
    await button(page, 'Delete').click();
    await page.getByText('Another client changed this key').waitFor();
    await button(page, 'Keep current value').click();
    await shown(page).getByText('newer').waitFor();
    expect(await valueOf('shared')).toBe('newer');
  });

  it('the data browser does not overwrite a concurrent change that the user has not seen', async () => {
    await put('raced', 'at first');
    const watched = await openBrowser();
    const { page } = watched;
    // A read that was sent before the edit started returns after it.
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    let isHolding = false;
    await page.route(/v1\/kv/, async (route) => {
      const response = await route.fetch();
      if ((await response.text()) === 'theirs') {
        isHolding = true;
        await held;
      }
      await route.fulfill({ response });
    });
    await page.goto(`${cluster.workerUrl(0)}/ui/${addressOf('raced')}`);
    await shown(page).getByText('at first').waitFor();
    await put('raced', 'theirs');
    await until(() => isHolding);
    await button(page, 'Edit').click();
    await page.getByLabel('Value', { exact: true }).fill('mine');
    release();
    await page.getByText('Another client changed this value').waitFor();
    await button(page, 'Save').click();
    await page.getByText('Your change was not saved').waitFor();
    expect(await valueOf('raced')).toBe('theirs');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  it('the data browser asks for confirmation before discarding unsaved changes', async () => {
    await put('drafts/1', 'one');
    await put('drafts/2', 'two');
    const { page } = await openBrowser('#in=drafts%2F');
    const requested: string[] = [];
    let response: 'accept' | 'dismiss' = 'dismiss';
    page.on('dialog', (dialog) => {
      requested.push(dialog.type());
      void dialog[response]();
    });
    const field = page.getByLabel('Value', { exact: true });
    const key = (name: string) => page.getByRole('link', { name, exact: true });
    await key('1').click();
    await button(page, 'Edit').click();
    // There are no unsaved changes yet, so no confirmation is needed.
    await key('2').click();
    await shown(page).getByText('two').waitFor();
    await page.goBack();
    await shown(page).getByText('one').waitFor();
    await button(page, 'Edit').click();
    await field.fill('mine');
    const ways: (() => Promise<unknown>)[] = [
      () => page.goBack(),
      () => page.goForward(),
      () => key('2').click(),
      () => page.evaluate(`location.hash = '#key=drafts%2F2'`),
      () => button(page, 'New key').click(),
      () => page.close({ runBeforeUnload: true }),
    ];
    for (const [index, way] of ways.entries()) {
      await Promise.all([page.waitForEvent('dialog'), way()]);
      expect(requested.length).toBe(index + 1);
      await page.waitForURL(/key=drafts%2F1$/);
      expect(await field.inputValue()).toBe('mine');
    }
    expect(requested).toEqual([...Array<string>(ways.length - 1).fill('confirm'), 'beforeunload']);
    // Searching for another key keeps the draft.
    await page.fill('#prefix', 'drafts/2');
    await page.getByText('1 entry').waitFor();
    expect(await field.inputValue()).toBe('mine');
    response = 'accept';
    await key('2').click();
    await shown(page).getByText('two').waitFor();
    expect(requested.length).toBe(ways.length + 1);
    expect(await valueOf('drafts/1')).toBe('one');
  });

  it('the user can navigate from a key in the data browser to its partition on the status page and back', async () => {
    const { page } = await openBrowser(addressOf('users/42'));
    await page.getByRole('link', { name: 'View on ring' }).click();
    const { partition } = await cluster.explain('users%2F42');
    await page.getByText(new RegExp(`^Partition ${partition}: `)).waitFor();
    expect(await page.inputValue('#key')).toBe('users/42');
    await page.getByRole('link', { name: 'View value' }).click();
    await shown(page).getByText('"name": "Ada"').waitFor();
  });
});
