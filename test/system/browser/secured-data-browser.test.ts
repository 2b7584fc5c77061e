/**
 * Tests the data browser with TLS and token authentication, both directly and through `kvorum ui`.
 *
 * @level full
 */
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser, Page } from 'playwright-core';
import { fetchWithCa } from '../../../cli/connection/custom-ca-fetch.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import { ClientTls } from '../../../node/rest/server/client-tls.js';
import { compileAccessFilePolicy } from '../../../platform/access/compiled-policy.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import { ServerCertificate } from '../../../platform/tls/server-certificate.js';
import { stopUiProcesses, startUi } from '../cli/ui-session.js';
import { RunningApi } from '../../integration/api/running-api.js';
import { CertificateDirectory } from '../../support/certificates.js';
import { describeWith } from '../../support/conditional-tests.js';
import { launchChromium, WatchedPage } from './chromium.js';

jest.setTimeout(300_000);

const shown = (page: Page) => page.getByRole('region', { name: 'Value', exact: true });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

describeWith('chromium')('the data browser with TLS required and access control enabled', () => {
  const [reader, writer] = [generateToken(), generateToken()];
  const certificates = new CertificateDirectory();
  const open: WatchedPage[] = [];
  const gate = new PolicyAuthorizer({
    isInternal: () => false,
    audit: { level: 'none', append: () => undefined },
  });
  const grantOf = (name: string, token: string, verbs: readonly ('read' | 'write')[]) => ({
    ...{ name, subjects: [{ tokenSha256: hashToken(token) }] },
    ...{ rules: [{ keys: ['shop/*'], verbs }], limits: null },
  });
  const grants = [grantOf('readers', reader, ['read']), grantOf('shop', writer, ['read', 'write'])];
  let browser: Browser;
  let api: RunningApi;
  let url = '';
  beforeAll(async () => {
    browser = await launchChromium();
    gate.adopt(compileAccessFilePolicy(grants));
    const certificate = new ServerCertificate(certificates.files, null);
    certificate.read();
    api = await new RunningApi(
      {},
      { authorizer: gate, tls: new ClientTls('required', certificate, null) },
    ).start();
    url = api.url('').replace('http:', 'https:');
    const reply = await fetchWithCa(certificates.caFile)(`${url}/v1/kv/shop%2F1`, {
      ...{ method: 'PUT', body: Buffer.from('tea'), redirect: 'manual', cache: 'no-store' },
      headers: { Authorization: `Bearer ${writer}`, 'Content-Type': 'text/plain' },
      signal: AbortSignal.timeout(20_000),
    });
    expect(reply.status).toBe(201);
  });
  afterEach(async () => {
    for (const page of open.splice(0)) await page.close();
  });
  afterAll(async () => {
    await browser.close();
    await stopUiProcesses();
    await api.stop();
    certificates.remove();
  });

  /** Opens the address as a user who has accepted the certificate. */
  async function enterBy(address: string): Promise<WatchedPage> {
    const viewport = { width: 1_440, height: 844 };
    const watched = await WatchedPage.open(browser, address, { viewport, ignoreHTTPSErrors: true });
    open.push(watched);
    return watched;
  }

  async function enter(page: Page, token: string): Promise<void> {
    await page.getByLabel('Token').fill(token);
    await button(page, 'Continue').click();
  }

  it('the data browser asks for a token, keeps it only in memory, and shows only the permitted actions', async () => {
    const watched = await enterBy(`${url}/ui/`);
    const { page } = watched;
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    expect(await watched.axeViolations()).toEqual([]);
    await enter(page, generateToken());
    await page.getByText('The token is invalid').waitFor();
    await enter(page, reader);
    await page.getByText('Showing only the keys and prefixes that you can read.').waitFor();
    await page.getByRole('link', { name: 'shop/' }).click();
    await page.getByRole('link', { name: '1' }).click();
    await shown(page).getByText('tea').waitFor();
    expect(await button(page, 'Edit').count()).toBe(0);
    expect(await button(page, 'Delete').count()).toBe(0);
    const kept =
      'JSON.stringify([{ ...localStorage }, { ...sessionStorage }, document.cookie, location.href])';
    expect(await page.evaluate<string>(kept)).not.toContain(reader);
    await page.reload();
    await enter(page, writer);
    await button(page, 'Edit').waitFor();
    expect(await button(page, 'Delete').count()).toBe(0);
    await button(page, 'Edit').click();
    await page.getByLabel('Value', { exact: true }).fill('coffee');
    await button(page, 'Save').click();
    await shown(page).getByText('coffee').waitFor();
    expect(await watched.policyViolations()).toEqual([]);
  });

  it('the data browser keeps unsaved changes when the token is revoked and the user enters a new one', async () => {
    const { page } = await enterBy(`${url}/ui/#key=shop%2F1`);
    await enter(page, writer);
    await button(page, 'Edit').click();
    const field = page.getByLabel('Value', { exact: true });
    await field.fill('a long text');
    const next = generateToken();
    // Revoke the token only when the write is sent. A rejected background refresh would hide the Save button.
    await page.route(/v1\/kv/, (route) => {
      if (route.request().method() === 'PUT')
        gate.adopt(compileAccessFilePolicy([grantOf('shop', next, ['read', 'write'])]));
      return route.continue();
    });
    try {
      await button(page, 'Save').click();
      await page.getByText('The token is invalid').waitFor();
      await enter(page, next);
      await button(page, 'Save').click();
      await shown(page).getByText('a long text').waitFor();
    } finally {
      gate.adopt(compileAccessFilePolicy(grants));
    }
  });

  it('the data browser needs no sign-in when opened through `kvorum ui`, which supplies the CA and the token', async () => {
    const environment = { KVORUM_CA: certificates.caFile, KVORUM_TOKEN: writer };
    const { page } = await enterBy(await startUi(['--endpoint', url, '--timeout', '60s'], environment));
    await page.getByRole('link', { name: 'shop/' }).click();
    await page.getByRole('link', { name: '1' }).click();
    await button(page, 'Edit').waitFor();
  });
});
