import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from '@jest/globals';
import { sharedWork, sharedWorkText } from '../../../bench/profile/shared-work.js';

describe('work shared between operations', () => {
  it('is summed over the workers and reported per operation', async () => {
    const metrics = [
      'kvorum_event_loop_flushes_total 300',
      'kvorum_log_commit_entries_count 200',
      'kvorum_log_commit_entries_sum 3000',
    ];
    const server = createServer((_request, response) => response.end(metrics.join('\n')));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    try {
      const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
      const after = await sharedWork([{ url }, { url }]);
      expect(after).toEqual({ turns: 600, commits: 400, entries: 6_000 });
      const before = { turns: 100, commits: 200, entries: 3_000 };
      expect(sharedWorkText(before, after, 1_000)).toBe(
        '0.50 turns of the event loop and 0.20 commits, of 15.0 entries',
      );
    } finally {
      server.close();
    }
  });
});
