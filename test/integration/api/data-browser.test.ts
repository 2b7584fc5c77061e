/** Tests how a worker serves the static files of the data browser. */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { RunningApi } from './running-api.js';

const statusPage = 'http://localhost:7400/';
let api: RunningApi;
beforeEach(async () => {
  api = await new RunningApi({}, { statusPageUrl: statusPage }).start();
});
afterEach(() => api.stop());

describe('the HTTP endpoint of the data browser web UI', () => {
  it('serves the HTML page, its stylesheets and a script that imports nothing', async () => {
    const document = await (await api.fetch('/ui/')).text();
    const named = [...document.matchAll(/(?:href|src)="([^"]+)"/g)].map(([, name = '']) => name);
    expect(named).toEqual(['icon.svg', 'base.css', 'data.css', 'main.js']);
    for (const name of named) expect([name, (await api.fetch(`/ui/${name}`)).status]).toEqual([name, 200]);
    expect(await (await api.fetch('/ui/main.js')).text()).not.toMatch(/^import |sourceMappingURL/m);
    expect(document).not.toMatch(/https?:\/\/|<style|style=|onload=|<script>/);
  });

  it('has a strict Content Security Policy and serves no other files', async () => {
    const response = await api.fetch('/ui/');
    expect(response.headers.get('content-security-policy')).toContain("default-src 'none'");
    expect(response.headers.get('x-content-type-options')).toBe('nosniff');
    for (const path of [
      'package.json',
      'ui/data-browser',
      'ui/data-browser/main.tsx',
      'ui/data-browser/..%2f..%2fnode/main.js',
    ])
      expect([path, (await api.fetch(`/ui/${path}`)).status]).toEqual([path, 404]);
    expect((await api.fetch('/ui/', { method: 'POST' })).status).toBe(405);
  });

  it('redirects /ui to /ui/, and links to the status page', async () => {
    const moved = await api.fetch('/ui', { redirect: 'manual' });
    expect([moved.status, moved.headers.get('location')]).toEqual([308, 'ui/']);
    expect(await (await api.fetch('/ui/links.json')).json()).toEqual({ livePage: statusPage });
  });
});
