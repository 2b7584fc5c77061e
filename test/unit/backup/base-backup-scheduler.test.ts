import { describe, expect, it } from '@jest/globals';
import type { LogArchiveCoordinator } from '../../../core/backup/log-archive-coordinator.js';
import { parseTarget } from '../../../core/backup/target-spec.js';
import {
  BaseBackupScheduler,
  type BaseBackupSchedulerOptions,
} from '../../../operator/backup/base-backup-scheduler.js';
import { present } from '../../simulation/present.js';

/** Returns a function that runs the scheduler, without any successful backup, and lists the start times. */
function withoutBase(): (fromS: number, toS: number) => number[] {
  let now = 0;
  const startedAtS: number[] = [];
  const backups = {
    current: null,
    list: (_target: unknown, _policy: unknown, done: (found: object) => void) =>
      done({ reason: '', backups: [] }),
    start: () => ({ id: String(startedAtS.push(now / 1_000)) }),
  };
  const options = { clock: { now: () => now }, stats: {}, backups, log: () => undefined };
  const archive = { sinceMs: 1, markedMs: 1, refusedSince: null, baseId: '' };
  const target = present(parseTarget('/backups'));
  const scheduler = new BaseBackupScheduler(
    archive as unknown as LogArchiveCoordinator,
    target,
    options as unknown as BaseBackupSchedulerOptions,
  );
  return (fromS, toS) => {
    for (now = fromS * 1_000; now <= toS * 1_000; now += 1_000) scheduler.tick(now, 0);
    return startedAtS.splice(0);
  };
}

describe('base backups for the log archive', () => {
  it('are retried with a delay that doubles from 30 seconds to 30 minutes', () => {
    expect(withoutBase()(0, 6_000)).toEqual([0, 30, 90, 210, 450, 930, 1_890, 3_690, 5_490]);
  });

  it('are retried with the shortest delay again after a long period without attempts', () => {
    const run = withoutBase();
    run(0, 6_000);
    expect(run(20_000, 20_100)).toEqual([20_000, 20_030, 20_090]);
  });
});
