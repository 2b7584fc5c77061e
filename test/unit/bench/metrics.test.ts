/**
 * Tests how the benchmarks scrape and query Prometheus metrics.
 *
 * @level gate
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import { increase, scrape, sumByLabel } from '../../../tools/bench/harness/metrics.js';
import { batchingRow } from '../../../tools/bench/scenarios/profile.js';

function workerMetrics(flushes: number, commits: number, entries: number): string {
  return [
    '# TYPE kvorum_event_loop_flushes_total counter',
    `kvorum_event_loop_flushes_total ${flushes}`,
    '# TYPE kvorum_log_commit_entries histogram',
    `kvorum_log_commit_entries_count ${commits}`,
    `kvorum_log_commit_entries_sum ${entries}`,
  ].join('\n');
}

it('the benchmark sums the flush and commit counters of all workers, and divides them by the number of operations', async () => {
  const server = createServer((_request, response) => response.end(workerMetrics(300, 200, 3_000)));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    expect(batchingRow(workerMetrics(100, 200, 3_000), await scrape([url, url]), 1_000)).toEqual({
      'event loop flushes': 0.5,
      commits: 0.2,
      'entries per commit': 15,
    });
  } finally {
    server.close();
  }
});

it('the benchmark groups the increase of a counter by a label and omits unchanged groups', () => {
  const before = '# TYPE c counter\nc{kind="a"} 1\nc{kind="b"} 2';
  const after =
    '# TYPE c counter\nc{kind="a"} 1\nc{subkind="x",kind="b"} 4\nc{kind="b"} 1\nc{kind="new"} 1\nc2 9';
  expect(Object.fromEntries(increase(before, after, 'c', 'kind'))).toEqual({ b: 3, new: 1 });
});

it('querying an undeclared metric in a benchmark throws', () => {
  expect(() => sumByLabel('# TYPE c counter', 'renamed')).toThrow('metric renamed does not exist');
});
