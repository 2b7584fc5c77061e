/**
 * Renders every Mermaid diagram of the documentation in a real browser.
 *
 * @level full
 */
import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import type { Browser, Page } from 'playwright-core';
import { codeBlocks, readRepositoryFile, repositoryRoot } from '../../support/code-blocks.js';
import { launchChromium } from './chromium.js';

jest.setTimeout(180_000);

const diagrams = readdirSync(path.join(repositoryRoot, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => `docs/${name}`)
  .concat('README.md')
  .flatMap((file) => codeBlocks(readRepositoryFile(file)).map((block) => ({ file, ...block })))
  .filter(({ language }) => language === 'mermaid');

let browser: Browser;
let page: Page;

beforeAll(async () => {
  browser = await launchChromium();
  page = await browser.newPage();
  const script = createRequire(import.meta.url).resolve('@mermaid-js/tiny/dist/mermaid.tiny.js');
  await page.addScriptTag({ path: script });
});
afterAll(() => browser.close());

function render(source: string): Promise<string> {
  return page.evaluate(`mermaid.render('diagram', ${JSON.stringify(source)}).then(({ svg }) => svg)`);
}

it.each(diagrams)('the Mermaid diagram in $file at line $line renders', async ({ commands }) => {
  expect(await render(commands)).toMatch(/^<svg[^]*<path/);
});

it('a Mermaid diagram with a syntax error fails to render', async () => {
  await expect(render('flowchart LR\n  a --> [')).rejects.toThrow(/Parse error/);
});
