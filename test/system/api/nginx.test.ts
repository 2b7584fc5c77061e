/**
 * Runs the configuration in the production checklist with a real nginx in front of the HTTP API.
 *
 * @level gate
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { RunningApi } from '../../integration/api/running-api.js';
import { describeWith } from '../../support/conditional-tests.js';
import { freePorts } from '../harness/free-ports.js';
import { until } from '../../support/until.js';
import { Nginx } from '../../support/nginx.js';

const page = path.resolve(import.meta.dirname, '../../../../docs/how-to/production-checklist.md');

/** Returns the `http` block. Like the one in Debian, it enables gzip for all servers. */
function configuration(port: number, workerPort: number): string {
  const documented = /```nginx\n(.*?)```/s.exec(readFileSync(page, 'utf8'))?.[1] ?? '';
  const servers = documented.replace('8080', `127.0.0.1:${port}`).replaceAll(/:740\d;/g, `:${workerPort};`);
  return `gzip on; gzip_types *; ${servers}`;
}

describeWith('nginx')('the documented nginx configuration', () => {
  const api = new RunningApi({}, { allowedHosts: [] });
  const nginx = new Nginx();
  let origin: string;

  beforeAll(async () => {
    await api.start();
    const port = await freePorts(1);
    origin = `http://127.0.0.1:${port}`;
    await nginx.restart(origin, configuration(port, api.port));
  });

  afterAll(async () => {
    await nginx.stop();
    await api.stop();
  });

  it('the documented nginx configuration supports a conditional write from a same-origin web page', async () => {
    const url = `${origin}/v1/kv/a`;
    await fetch(url, { method: 'PUT', body: 'x'.repeat(10_000) });
    const read = await fetch(url, { headers: { 'Accept-Encoding': 'gzip' } });
    const headers = { 'If-Match': read.headers.get('ETag') ?? '', Origin: origin };
    expect((await fetch(url, { method: 'PUT', body: 'y', headers })).status).toBe(200);
  });

  it('the documented nginx configuration allows a maximum-size batch and an even larger import', async () => {
    const row = { key: 'large', value: 'x'.repeat(1_000_000) };
    const operations = JSON.stringify(Array.from({ length: 8 }, () => ({ op: 'put', ...row })));
    expect((await fetch(`${origin}/v1/batch`, { method: 'POST', body: operations })).status).toBe(200);
    const body = `${JSON.stringify(row)}\n`.repeat(18);
    const imported = await fetch(`${origin}/v1/import?partial=true`, { method: 'PUT', body });
    expect(await imported.json()).toEqual({ rows: 18 });
  });

  it('the documented nginx configuration delivers watch events without buffering', async () => {
    const response = fetch(`${origin}/v1/watch?prefix=`);
    const { sink } = await until('the watch has started', () => api.store.watches[0]);
    sink.live();
    let text = '';
    for await (const chunk of (await response).body as AsyncIterable<Uint8Array>) {
      text += Buffer.from(chunk).toString();
      if (text.includes('event: synced')) break;
    }
    expect(text).toContain('event: synced');
  });

  it('the documented nginx configuration passes an interrupted export on to the client as a transfer error', async () => {
    const row = { version: { epoch: 3, seq: 1 }, contentType: '', value: Buffer.from('x') };
    for (let number = 0; number < 5_000; number += 1) api.store.rows.set(`k${number}`, row);
    // The store withholds the later pages, so that the export cannot complete before it is interrupted.
    const list = api.store.list.bind(api.store);
    api.store.list = (query, done) => {
      if (!/^k[3-9]/.test(Buffer.from(query.range.start).toString())) list(query, done);
    };
    const response = await fetch(`${origin}/v1/export?prefix=k`);
    const failed = expect(response.text()).rejects.toThrow();
    await api.stop();
    await failed;
  });
});
