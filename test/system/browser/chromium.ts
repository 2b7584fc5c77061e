/**
 * Launches the system's Chromium with playwright-core, and collects a page's console errors, Content Security
 * Policy violations and accessibility violations.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core';
import { chromiumProgram } from '../../support/optional-dependencies.js';

export function launchChromium(): Promise<Browser> {
  if (chromiumProgram === null) throw new Error('no Chromium found');
  // Chromium's sandbox does not work when the tests run as root in a container.
  return chromium.launch({
    executablePath: chromiumProgram,
    args: ['--no-sandbox', '--disable-gpu', '--disable-dev-shm-usage'],
  });
}

interface AxeResults {
  passes: unknown[];
  violations: { id: string; nodes: { target: unknown; failureSummary?: string }[] }[];
}

const rulesMin = 20;
/** Default timeout of page actions. It is generous because tests may share a small host. */
const timeoutMs = 120_000;
const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** Script that records Content Security Policy violations. It runs before the page's own scripts. */
const noteViolations = `
  globalThis.policyViolations = [];
  addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI }) => {
    globalThis.policyViolations.push(violatedDirective + ' ' + blockedURI);
  });
`;

/** A browser page together with its console errors and warnings, uncaught exceptions and failed requests. */
export class WatchedPage {
  readonly consoleErrors: string[] = [];

  private constructor(readonly page: Page) {
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) this.consoleErrors.push(message.text());
    });
    page.on('pageerror', (error) => this.consoleErrors.push(`thrown: ${error.message}`));
    page.on('requestfailed', (request) => {
      // The page aborted the request itself, because it navigated away or was closed.
      if (request.failure()?.errorText === 'net::ERR_ABORTED') return;
      this.consoleErrors.push(`failed: ${request.url()}`);
    });
  }

  static async open(browser: Browser, url: string, options: BrowserContextOptions): Promise<WatchedPage> {
    const context = await browser.newContext({ reducedMotion: 'reduce', ...options });
    const watched = new WatchedPage(await context.newPage());
    watched.page.setDefaultTimeout(timeoutMs);
    await watched.page.addInitScript({ content: noteViolations });
    await watched.page.goto(url);
    return watched;
  }

  /** Returns the Content Security Policy violations that the browser reported. */
  policyViolations(): Promise<string[]> {
    return this.page.evaluate(
      () => (globalThis as unknown as { policyViolations: string[] }).policyViolations,
    );
  }

  /** Returns the accessibility violations found by axe-core, one per line. */
  async axeViolations(): Promise<string[]> {
    // Injected through the debugger, which is exempt from the Content Security Policy.
    await this.page.evaluate(axeSource);
    const { passes, violations } = await this.page.evaluate(() => {
      const { axe } = globalThis as unknown as { axe: { run: (options: object) => Promise<AxeResults> } };
      return axe.run({ resultTypes: ['violations'] });
    });
    // Guards against an empty page, which would have no violations.
    if (passes.length < rulesMin) return [`only ${passes.length} rules apply`];
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ target, failureSummary }) => `${id} ${JSON.stringify(target)} ${failureSummary ?? ''}`),
    );
  }

  close(): Promise<void> {
    return this.page.context().close();
  }
}
