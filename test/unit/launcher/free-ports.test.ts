import { expect, it } from '@jest/globals';
import { findFreeBasePort } from '../../../cli/local/port-check.js';

it('the search for a free port does not always return the same port, so concurrent restores rarely collide', async () => {
  const chosen = new Set<number>();
  for (let restore = 0; restore < 5; restore += 1)
    chosen.add(await findFreeBasePort('127.0.0.1', (port) => [{ port, purpose: 'test' }]));
  expect(chosen.size).toBeGreaterThan(1);
});
