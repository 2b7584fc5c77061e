import { expect, it } from '@jest/globals';
import { KeepaliveTimer } from '../../../platform/stream/keepalive-timer.js';

it('the keepalive timer still checks peer connections frequently when the local idle timeout is very long', async () => {
  const checks = new KeepaliveTimer(3_600_000, () => performance.now());
  const checked = await new Promise<string>((resolve) => {
    const stream = { check: () => resolve('checked') };
    checks.add(stream);
  });
  // An interval derived only from the configured timeout would be twenty minutes.
  expect(checked).toBe('checked');
});
