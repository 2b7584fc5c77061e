/** Tests the polling helper, on which the failure of many other tests depends. */
import assert from 'node:assert';
import { readFileSync } from 'node:fs';
import { afterEach, expect, it, jest } from '@jest/globals';
import { until } from '../../support/until.js';

afterEach(() => void jest.useRealTimers());

it.each([0, '', true])('polls past false, null and undefined, and returns %p', async (value) => {
  jest.useFakeTimers();
  const results = [false, null, undefined, value];
  expect(await until(() => results.shift())).toBe(value);
});

/** Polls with a probe that calls `fail` on the first attempt and succeeds on the second. */
function failOnce(fail: () => unknown): Promise<unknown> {
  return until(jest.fn<() => unknown>(() => 'retried').mockImplementationOnce(fail));
}

it.each<[string, () => unknown]>([
  ['a failed expectation', () => expect(1).toBe(2)],
  ['an expectation on the wrong type', () => expect(undefined).toBeGreaterThan(1)],
  ['a missing rejection', () => expect(Promise.resolve()).rejects.toThrow()],
  ['a failed assertion', () => assert.equal(1, 2)],
  ['a TypeError', () => (undefined as unknown as string).length],
  ['an invalid URL', () => fetch('not a URL')],
  ['a SyntaxError', () => JSON.parse('{') as unknown],
])('rethrows %s', async (_name, fail) => {
  await expect(failOnce(fail)).rejects.toBeDefined();
});

it.each<[string, () => unknown]>([
  ['a network failure', () => fetch('http://127.0.0.1:2')],
  ['a missing file', () => readFileSync('/no/such/file')],
])('retries after %s', async (_name, fail) => {
  expect(await failOnce(fail)).toBe('retried');
});

it('reports the last observation on timeout', async () => {
  let attempts = 0;
  const message = await until('zero', (observe) => observe((attempts += 1)) === 0, 20).catch(String);
  expect(message).toContain(`waiting for: zero\nLast result: false\nLast observation: ${attempts}`);
});

it('reports the last error on timeout', async () => {
  await expect(until('a file', () => readFileSync('/no/such/file'), 0)).rejects.toThrow('ENOENT');
});
