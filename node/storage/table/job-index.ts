/**
 * The index of the table's jobs by queue and state. It is derived from each row as the row is written, so
 * snapshots and backups do not contain it. Other keys have no entry.
 */
import type Database from 'better-sqlite3';
import { indexedJobOf, type JobState } from '../../../core/protocol/model/job-records.js';
import { parseJobKeyBytes } from '../../../core/protocol/model/queue.js';
import type { StoredRow } from '../../../platform/row-checksum.js';
import type { StoredJobs } from '../../ports.js';

const countNewJob = `INSERT INTO job_counts VALUES (new.slot, new.queue, new.state, 1)
    ON CONFLICT DO UPDATE SET count = count + 1;`;
const isOldCount = 'slot = old.slot AND queue = old.queue AND state = old.state';
const uncountOldJob = `DELETE FROM job_counts WHERE ${isOldCount} AND count = 1;
  UPDATE job_counts SET count = count - 1 WHERE ${isOldCount};`;

export const jobIndexSql = `
CREATE TABLE jobs (
  slot INTEGER NOT NULL,
  -- The key of the job is queue || id, with one character per byte.
  queue TEXT NOT NULL,
  id TEXT NOT NULL,
  state TEXT NOT NULL,
  since REAL NOT NULL,
  PRIMARY KEY (slot, queue, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX ready_jobs ON jobs (slot, queue, id) WHERE state = 'ready';
CREATE INDEX ready_jobs_by_age ON jobs (slot, queue, since) WHERE state = 'ready';
CREATE TABLE job_counts (
  slot INTEGER NOT NULL,
  queue TEXT NOT NULL,
  state TEXT NOT NULL,
  count INTEGER NOT NULL,
  PRIMARY KEY (slot, queue, state)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER job_inserted AFTER INSERT ON jobs BEGIN ${countNewJob} END;
CREATE TRIGGER job_updated AFTER UPDATE ON jobs BEGIN ${countNewJob} ${uncountOldJob} END;
CREATE TRIGGER job_deleted AFTER DELETE ON jobs BEGIN ${uncountOldJob} END;`;

export class JobIndexWriter {
  private readonly upsert;
  private readonly remove;
  private readonly removeFirst;

  constructor(database: Database.Database) {
    this.upsert = database.prepare<[number, string, string, JobState, number]>(
      `INSERT INTO jobs VALUES (?, ?, ?, ?, ?)
       ON CONFLICT DO UPDATE SET state = excluded.state, since = excluded.since`,
    );
    this.remove = database.prepare<[number, string, string]>(
      'DELETE FROM jobs WHERE slot = ? AND queue = ? AND id = ?',
    );
    this.removeFirst = database.prepare<[number, number]>(
      'DELETE FROM jobs WHERE (slot, queue, id) IN (SELECT slot, queue, id FROM jobs WHERE slot = ? LIMIT ?)',
    );
  }

  put(slot: number, { key, metadata }: StoredRow): void {
    const name = parseJobKeyBytes(key);
    if (name === null) return;
    const { state, since } = indexedJobOf(metadata);
    this.upsert.run(slot, name.queue, name.id, state, since);
  }

  delete(slot: number, key: Uint8Array): void {
    const name = parseJobKeyBytes(key);
    if (name !== null) this.remove.run(slot, name.queue, name.id);
  }

  /** Deletes up to `limit` entries of a discarded slot. */
  reclaim(slot: number, limit: number): void {
    this.removeFirst.run(slot, limit);
  }
}

/** Prepares the queries on the index, and returns a function that binds them to a slot. */
export function prepareJobReads(database: Database.Database): (slot: number) => StoredJobs {
  const inQueue = 'slot = ? AND queue = ?';
  const readyIn = (index: string) => `jobs INDEXED BY ${index} WHERE ${inQueue} AND state = 'ready'`;
  const ids = '(SELECT value FROM json_each(?))';
  const select = <Result>(sql: string) => database.prepare<[number, ...string[]], Result>(`SELECT ${sql}`);
  const ready = select<string>(`id FROM ${readyIn('ready_jobs')} AND id > ? ORDER BY id`).pluck();
  const last = select<string | null>(`max(id) FROM jobs WHERE ${inQueue} AND id < '1'`).pluck();
  const stateOfJob = select<JobState>(`state FROM jobs WHERE ${inQueue} AND id = ?`).pluck();
  const oldest = select<number>(
    `since FROM ${readyIn('ready_jobs_by_age')} AND id NOT IN ${ids} ORDER BY since LIMIT 1`,
  ).pluck();
  const countAll = select<[JobState, number]>(`state, count FROM job_counts WHERE ${inQueue}`).raw();
  const countSome = select<[JobState, number]>(
    `state, count(*) FROM jobs WHERE ${inQueue} AND id IN ${ids} GROUP BY state`,
  ).raw();
  return (slot) => ({
    readyIds: (queue, after) => ready.iterate(slot, queue, after),
    lastId: (queue) => last.get(slot, queue) ?? '',
    stateOf: (queue, id) => stateOfJob.get(slot, queue, id),
    summarize(queue, excludedIds) {
      const excluded = JSON.stringify(excludedIds);
      const counts = { ready: 0, delayed: 0, claimed: 0 };
      for (const [state, count] of countAll.all(slot, queue)) counts[state] += count;
      for (const [state, count] of countSome.all(slot, queue, excluded)) counts[state] -= count;
      return { ...counts, oldestReadyAt: oldest.get(slot, queue, excluded) ?? Infinity };
    },
  });
}

/** Returns false if `row` is a job that has another state in the index, or that claims would not find. */
export function matchesJobIndex(jobs: StoredJobs, { key, metadata }: StoredRow): boolean {
  const name = parseJobKeyBytes(key);
  if (name === null) return true;
  const { state } = indexedJobOf(metadata);
  if (jobs.stateOf(name.queue, name.id) !== state) return false;
  if (state !== 'ready') return true;
  for (const id of jobs.readyIds(name.queue, name.id.slice(0, -1))) if (id >= name.id) return id === name.id;
  return false;
}
