import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { isTraceparent } from '../../../platform/traces/tracer.js';
import { startTracer } from '../../../platform/traces/start-tracer.js';

const trace = '0af7651916cd43dd8448eb211c80319c';
const span = 'b7ad6b7169203331';

describe('a traceparent', () => {
  it.each([`00-${trace}-${span}-01`, `00-${trace}-${span}-00`])('%s is valid', (text) => {
    expect(isTraceparent(text)).toBe(true);
  });

  it.each([
    '',
    'nonsense',
    `ff-${trace}-${span}-01`,
    `00-${'0'.repeat(32)}-${span}-01`,
    `00-${trace}-${'0'.repeat(16)}-01`,
    `00-${trace.toUpperCase()}-${span}-01`,
    `00-${trace}-${span}-01-more`,
  ])('"%s" is invalid', (text) => {
    expect(isTraceparent(text)).toBe(false);
  });
});

describe('tracing', () => {
  it('creates no tracer if no trace endpoint is configured', async () => {
    expect(await startTracer({ endpoint: null, ratio: 1, service: 's', instance: 'i' })).toBeNull();
  });

  it('loads OpenTelemetry only if a trace endpoint is configured', () => {
    const module = path.resolve(import.meta.dirname, '../../../platform/traces/start-tracer.js');
    const program = `
      import { registerHooks } from 'node:module';
      const urls = [];
      registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) });
      const { startTracer } = await import(${JSON.stringify(module)});
      const loaded = () => urls.some((url) => url.includes('@opentelemetry'));
      const options = { ratio: 1, service: 's', instance: 'i' };
      await startTracer({ ...options, endpoint: null });
      const without = loaded();
      const tracer = await startTracer({ ...options, endpoint: 'http://127.0.0.1:9/v1/traces' });
      await tracer.close();
      console.log(without, loaded());
    `;
    const reported = execFileSync(process.execPath, ['--input-type=module', '-e', program], {
      encoding: 'utf8',
    });
    expect(reported.trim()).toBe('false true');
  });
});
