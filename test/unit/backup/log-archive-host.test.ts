/** Tests what a worker does with entries buffered for the log archive when its controller disconnects. */
import { expect, it } from '@jest/globals';
import type { LogArchiveReport } from '../../../core/backup/log-archive-message.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import { LogArchiveSupervisor } from '../../../node/backup/log/log-archive-supervisor.js';
import type { LogArchiverReport, LogArchiverCommand } from '../../../node/backup/log/log-archive-ipc.js';
import { createLogger } from '../../../platform/logger.js';

interface Child {
  report: (message: LogArchiverReport) => void;
  ended: (reason: string) => void;
  sent: LogArchiverCommand['type'][];
  isOver: boolean;
}

const log = { syncedEpoch: 5, durableCommitSeq: 4, durable: { baseSeq: 2 } };
const placeOf = (run: string) => ({ run, target: '{}', directory: 'c/life', branch: 0 });
const stored = {
  ...{ type: 'stored' as const, run: 'one', name: 'file', bytes: 1, sha256: '', rows: 1 },
  ranges: [{ partition: 0, afterSeq: 2, throughSeq: 4 }],
};

class PlannerFixture {
  replicas = [{ partition: 0, log } as unknown as Replica];
  readonly children: Child[] = [];
  readonly reports: [controller: string, report: LogArchiveReport][] = [];
  readonly host = new LogArchiveSupervisor({
    worker: 'w',
    replicas: () => ({ inspect: () => this.replicas, readHistory: () => undefined }),
    report: (controller, report) => this.reports.push([controller, report]),
    logger: createLogger({ level: 'silent', format: 'json', fields: {} }),
    startChild: (report, ended) => {
      const child: Child = { report, ended, sent: [], isOver: false };
      this.children.push(child);
      return { send: ({ type }) => child.sent.push(type), end: () => (child.isOver = true) };
    },
  });

  follow(controller: string, run: string, takesGap = true): void {
    const items = [{ partition: 0, seq: 0, takesGap }];
    this.host.handleCommand(controller, { type: 'follow', ...placeOf(run), items });
  }

  handOver(controller: string, run: string, branch = 0): void {
    this.host.handleCommand(controller, { type: 'handOver', ...placeOf(run), branch });
  }

  last(): [controller: string, report: LogArchiveReport] | undefined {
    return this.reports.at(-1);
  }
}

it('a worker continues log archiving across a controller failover, and reports its archived files to the new controller', () => {
  const fixture = new PlannerFixture();
  fixture.follow('first', 'one');
  expect(fixture.last()).toEqual([
    'first',
    { type: 'following', run: 'one', items: [{ partition: 0, seq: 2 }] },
  ]);
  const [child] = fixture.children;
  child?.report({ type: 'report', report: stored });
  fixture.host.controllerDisconnected('first');
  expect(child?.isOver).toBe(false);
  fixture.handOver('second', 'two');
  expect(fixture.last()).toEqual(['second', { ...stored, run: 'two' }]);
  expect(child?.sent.at(-1)).toBe('handOver');
  child?.report({ type: 'report', report: { type: 'handedOver', run: 'one' } });
  expect(fixture.last()).toEqual(['second', { type: 'handedOver', run: 'two' }]);
  fixture.follow('second', 'two');
  expect(fixture.children).toHaveLength(1);
  fixture.host.handleCommand('second', { type: 'end', run: 'two' });
  expect(child?.isOver).toBe(true);
});

it('a worker restarts its log archiver process after an administrator has confirmed a data loss', () => {
  const fixture = new PlannerFixture();
  fixture.follow('first', 'one');
  fixture.host.controllerDisconnected('first');
  fixture.handOver('second', 'two', 7);
  expect(fixture.last()).toEqual(['second', { type: 'handedOver', run: 'two' }]);
  fixture.follow('second', 'two');
  expect(fixture.children.map(({ isOver }) => isOver)).toEqual([true, false]);
  fixture.host.handleCommand('second', { type: 'end', run: 'two' });
});

it('a worker declines to archive a partition whose log no longer has the required entries, so that another replica is tried', () => {
  const fixture = new PlannerFixture();
  fixture.follow('first', 'one', false);
  expect(fixture.last()).toEqual(['first', { type: 'entriesCompacted', run: 'one', partitions: [0] }]);
  fixture.host.handleCommand('first', { type: 'end', run: 'one' });
});

it('a worker reports that it no longer archives its partitions when the archiver process exits', () => {
  const fixture = new PlannerFixture();
  fixture.follow('first', 'one');
  fixture.children[0]?.ended('SIGKILL');
  expect(fixture.last()).toMatchObject(['first', { type: 'lost', partitions: [0] }]);
  fixture.follow('first', 'one');
  expect(fixture.children).toHaveLength(2);
  fixture.host.handleCommand('first', { type: 'end', run: 'one' });
});

it('a worker gives up a partition whose replica was deleted, instead of waiting for its entries', () => {
  const fixture = new PlannerFixture();
  fixture.follow('first', 'one');
  const emptyLog = { syncedEpoch: 0, durableCommitSeq: 0, durable: { baseSeq: 0 } };
  fixture.replicas = [{ partition: 0, log: emptyLog } as unknown as Replica];
  fixture.host.handleCommand('first', { type: 'seal', run: 'one', items: [{ partition: 0, seq: 9 }] });
  expect(fixture.reports.slice(1)).toMatchObject([['first', { type: 'entriesCompacted', partitions: [0] }]]);
  expect(fixture.children[0]?.sent.at(-1)).toBe('seal');
  fixture.follow('first', 'one');
  expect(fixture.reports.slice(2)).toMatchObject([['first', { type: 'lost', partitions: [0] }]]);
  fixture.host.handleCommand('first', { type: 'end', run: 'one' });
});
