/** The job index of the table file, compared with a model that scans all rows. */
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { encodeJobRecord, type JobState } from '../../../core/protocol/model/job-records.js';
import { jobKey } from '../../../core/protocol/model/queue.js';
import { defaultRetryPolicy } from '../../../core/protocol/model/retry-policy.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';
import { encodeLogEntryChanges, type Change } from '../../../core/protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import type { StoredJobs } from '../../../node/ports.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { Random } from '../../simulation/random.js';
import { scanJobs } from '../../support/scan-jobs.js';
import { bytesOf, entry } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

const queues = ['{q}1', '{q}10', '{q}é/'];
const ids = [1, 2, 3, 4, 5, 6].map((seq) => jobKey('', { epoch: 5, seq }, seq));
const keys = queues.flatMap((queue) => [...ids, 'config'].map((id) => queue + id));
const rows = new Map<string, Change>();
let directory: string;
let table: TableFile;
let seq: number;

beforeEach(() => {
  directory = createTempDirectory();
  table = new TableFile(path.join(directory, 'table.db'), { newStoreId: 'a1', limits: defaultLimits });
  rows.clear();
  seq = 0;
});
afterEach(() => {
  table.close();
  removeTempDirectory(directory);
});

function write(name: string, state: JobState | 'deleted'): void {
  seq += 1;
  const job = encodeJobRecord({
    attempts: 1,
    policy: state === 'claimed' ? defaultRetryPolicy : null,
    since: seq,
  });
  const metadata = state === 'deleted' ? undefined : createMetadata(0, state === 'ready' ? 0 : 9_000, job);
  const [key, value] = [bytesOf(name), bytesOf('')];
  const change: Change = {
    kind: metadata ? 'put' : 'delete',
    created: false,
    key,
    contentType: '',
    value,
    metadata,
  };
  if (metadata) rows.set(toKeyString(key), change);
  else rows.delete(toKeyString(key));
  const entries = [entry(5, seq, { kind: 'changes', value: encodeLogEntryChanges([change], value) })];
  table.apply([{ partition: 1, entries }]);
}

function readAll(jobs: StoredJobs) {
  return queues
    .map((name) => toKeyString(bytesOf(name)))
    .map((queue) => ({
      ready: ['', ...ids].map((after) => [...jobs.readyIds(queue, after)]),
      last: jobs.lastId(queue),
      states: ids.map((id) => jobs.stateOf(queue, id)),
      summaries: [[], ids.slice(2, 5)].map((excluded) => jobs.summarize(queue, excluded)),
    }));
}

it('follows the rows, is rebuilt from a snapshot, and is empty after all jobs are deleted', () => {
  const random = new Random(1, 'jobs');
  for (let step = 0; step < 200; step += 1) {
    write(random.pick(keys), random.pick(['ready', 'delayed', 'claimed', 'deleted'] as const));
    expect(table.reader.readJobs(1, readAll)).toEqual(readAll(scanJobs(rows)));
  }
  const snapshot = table.openSnapshot(1);
  table.stage(1, { number: 2, atSeq: seq, chunk: 0, ...snapshot.read(1e9) });
  snapshot.close();
  table.installSnapshot(1, 2);
  while (table.reclaim(2));
  expect(table.reader.readJobs(1, readAll)).toEqual(readAll(scanJobs(rows)));
  for (const key of keys) write(key, 'deleted');
  for (const name of ['rows', 'jobs', 'job_counts'])
    expect(table.database.prepare(`SELECT * FROM ${name}`).all()).toEqual([]);
});

it.each(['DELETE FROM jobs', "UPDATE jobs SET state = 'delayed'"])(
  'a scrub finds a job that is hidden by: %s',
  (damage) => {
    const scrub = () => [...new TableScrubber(table.database).step(100)];
    for (const key of keys) write(key, 'ready');
    expect(scrub()).toEqual([]);
    table.database.exec(damage);
    expect(scrub()).toEqual([1]);
  },
);
