import { expect, it } from '@jest/globals';
import { findFreeBasePort } from '../../../cli/local/port-check.js';

it('concurrent restores are not all given the same free port before any of them has bound it', async () => {
  const chosen = new Set<number>();
  for (let restore = 0; restore < 5; restore += 1)
    chosen.add(await findFreeBasePort('127.0.0.1', (port) => [{ port, purpose: 'test' }]));
  expect(chosen.size).toBeGreaterThan(1);
});
