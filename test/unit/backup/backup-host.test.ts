/**
 * Tests how a worker reports the failure of its archiver child process, which the controller cannot detect
 * itself.
 */
import { describe, expect, it } from '@jest/globals';
import type { BackupCommandOf, BackupReport } from '../../../core/backup/backup-message.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import { BackupSupervisor } from '../../../node/backup/snapshot/backup-supervisor.js';
import type { BackupWriterReport, BackupWriterCommand } from '../../../node/backup/snapshot/backup-ipc.js';
import { createLogger } from '../../../platform/logger.js';

interface Child {
  report: (message: BackupWriterReport) => void;
  ended: (reason: string) => void;
  sent: BackupWriterCommand['type'][];
}

const log = { appliedSeq: 4, durableCommitSeq: 4, syncedEpoch: 5, epochStarts: [{ epoch: 5, firstSeq: 1 }] };

class PlannerFixture {
  readonly replicas = [0, 1, 2].map((partition) => ({ partition, log }) as unknown as Replica);
  readonly children: Child[] = [];
  readonly reports: BackupReport[] = [];
  readonly host = new BackupSupervisor({
    ...{ worker: 'w', tablePath: 'table.db' },
    replicas: () => ({
      inspect: () => this.replicas,
      readHistory: () => undefined,
      foundCorruption: () => undefined,
    }),
    report: (_controller, report) => this.reports.push(report),
    logger: createLogger({ level: 'silent', format: 'json', fields: {} }),
    startChild: (report, ended) => {
      const sent: Child['sent'] = [];
      this.children.push({ report, ended, sent });
      return { send: ({ type }) => sent.push(type), end: () => undefined };
    },
  });

  archive(run: string, partitions: number[]): void {
    const order: BackupCommandOf<'archive'> = {
      ...{ type: 'archive', run, target: '{}', directory: 'c/life', id: '2026-12-18T03-17-02Z' },
      partitions,
    };
    this.host.handleCommand('controller', order);
  }

  end(...runs: string[]): void {
    for (const run of runs) this.host.handleCommand('controller', { type: 'end', run });
  }
}

describe('partitions assigned to a worker for backup', () => {
  it('are all reported as failed if the worker’s backup process exits', () => {
    const fixture = new PlannerFixture();
    fixture.archive('r', [0, 1, 2]);
    fixture.children[0]?.report({ type: 'follow', partition: 0 });
    fixture.children[0]?.ended('SIGKILL');
    expect(fixture.reports).toMatchObject([{ type: 'lost', run: 'r', partitions: [0, 1, 2] }]);
    fixture.end('r');
  });

  it('are reported as failed if their replica is deleted, so that the backup does not wait for it', () => {
    const fixture = new PlannerFixture();
    fixture.archive('r', [0, 1]);
    fixture.children[0]?.report({ type: 'follow', partition: 0 });
    const emptyLog = { appliedSeq: 0, durableCommitSeq: 0, syncedEpoch: 0, epochStarts: [] };
    for (const partition of [0, 1])
      fixture.replicas[partition] = { partition, log: emptyLog } as unknown as Replica;
    fixture.children[0]?.report({ type: 'follow', partition: 1 });
    expect(fixture.reports).toMatchObject([{ type: 'lost', partitions: [1] }]);
    fixture.host.handleCommand('controller', {
      type: 'finish',
      run: 'r',
      round: 1,
      items: [{ partition: 0, seq: 9 }],
    });
    expect(fixture.reports[1]).toMatchObject({ type: 'lost', partitions: [0] });
    fixture.end('r');
  });

  it('get a new backup process after the first one fails to start', () => {
    const fixture = new PlannerFixture();
    fixture.archive('r', [0]);
    fixture.children[0]?.report({ type: 'failed', reason: 'no target' });
    expect(fixture.reports).toMatchObject([{ type: 'lost', partitions: [0] }]);
    fixture.archive('r', [0]);
    expect(fixture.children[1]?.sent).toEqual(['begin', 'archive']);
    fixture.end('r');
  });

  it('are rejected immediately when too many backups are running', () => {
    const fixture = new PlannerFixture();
    const runs = ['a', 'b', 'c', 'd'];
    for (const run of runs) fixture.archive(run, [0]);
    fixture.archive('e', [1, 2]);
    expect(fixture.children).toHaveLength(runs.length);
    expect(fixture.reports).toMatchObject([{ type: 'lost', run: 'e', partitions: [1, 2] }]);
    fixture.end(...runs);
  });
});
