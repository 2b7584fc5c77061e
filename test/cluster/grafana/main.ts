/**
 * Renders the dashboards in a real Grafana and saves screenshots: main.js GRAFANA_URL DIRECTORY
 *
 * Run it within a few minutes of `npm run kind:demo`, so that every graph has data, and while a client is
 * writing, because the first row shows current values. It fails if a panel is missing, reports an error, or
 * has no data.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { dashboards } from '../../../tools/monitoring/dashboards.js';
import { launchChromium } from '../../system/browser/chromium.js';

const [grafanaUrl, directory] = process.argv.slice(2);
if (grafanaUrl === undefined || directory === undefined)
  throw new Error('usage: main.js GRAFANA_URL DIRECTORY');

const timeoutMs = 90_000;
/** Height of a dashboard grid row, including its margin. */
const gridRowPixels = 38;

const browser = await launchChromium();
try {
  for (const { uid, json } of dashboards) {
    const panels = (json.panels ?? []).filter(({ type }) => type !== 'row');
    // Grafana loads only the panels that are in the viewport.
    const gridRows = Math.max(...panels.map(({ gridPos }) => (gridPos?.y ?? 0) + (gridPos?.h ?? 0)));
    const page = await browser.newPage({
      viewport: { width: 1_920, height: gridRows * gridRowPixels + 400 },
    });
    // The overview is opened as the home dashboard, which is the URL that kind:up prints.
    await page.goto(uid === 'kvorum' ? grafanaUrl : `${grafanaUrl}/d/${uid}`);
    const deadline = Date.now() + timeoutMs;
    let problems: string[];
    do {
      await sleep(2_000);
      problems = (await Promise.all(panels.map((panel) => checkPanel(page, panel)))).flat();
    } while (problems.length > 0 && Date.now() < deadline);
    await page.screenshot({ path: path.join(directory, `${uid}.png`) });
    const summary = `${uid}: ${panels.length - problems.length} of ${panels.length} panels rendered`;
    process.stdout.write(`${[summary, ...problems].join('\n  ')}\n`);
    if (problems.length > 0) process.exitCode = 1;
  }
} finally {
  await browser.close();
}

/** Returns the panel's problem, if any. The test IDs are those of Grafana's end-to-end selectors. */
async function checkPanel(
  page: Page,
  { title = '', type }: { title?: string; type: string },
): Promise<string[]> {
  const panel = page.getByTestId(`data-testid Panel header ${title}`);
  if ((await panel.count()) !== 1) return [`${title}: not found`];
  if ((await panel.getByTestId('data-testid Panel status error').count()) > 0)
    return [`${title}: query error`];
  const content = panel.getByTestId('data-testid panel content');
  if ((await content.count()) !== 1) return [`${title}: no content`];
  const text = (await content.innerText()).trim();
  const hasData =
    type === 'stat'
      ? !['', 'No data', 'No writes', 'Unknown', 'NaN'].includes(text)
      : (await content.locator('canvas').count()) > 0;
  return hasData ? [] : [`${title}: no data (${text})`];
}
