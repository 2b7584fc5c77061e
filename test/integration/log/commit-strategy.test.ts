import { describe, expect, it } from '@jest/globals';
import { CommitStrategy, type BatchSize } from '../../../node/storage/log/commit-strategy.js';

function batch(commandCount: number, bytes: number): BatchSize {
  return { commands: { length: commandCount }, bytes };
}
const small = batch(1, 300);

/** Feeds simulated commit durations to a `CommitStrategy`, one per millisecond. */
class Commits {
  readonly commitStrategy = new CommitStrategy();
  now = 0;

  take(count: number, msOf: (index: number) => number): void {
    for (let index = 0; index < count; index += 1) {
      this.now += 1;
      this.commitStrategy.recordCommit(msOf(index), this.now, small);
    }
  }

  get commitsHere(): boolean {
    return this.commitStrategy.shouldCommitInline(small);
  }
}

describe('CommitStrategy (chooses whether the log is committed on the main thread or a background thread)', () => {
  it('uses the background thread until enough commits have shown that the disk is fast', () => {
    const commits = new Commits();
    expect(commits.commitsHere).toBe(false);
    commits.take(31, () => 0.2);
    expect(commits.commitsHere).toBe(false);
    commits.take(1, () => 0.2);
    expect(commits.commitsHere).toBe(true);
  });

  it('commits on the background thread when the disk is slow', () => {
    const commits = new Commits();
    commits.take(1_000, (index) => 2 + (index % 5));
    expect(commits.commitsHere).toBe(false);
  });

  it('keeps using the main thread as long as a fraction of the commits are fast', () => {
    for (const every of [3, 8]) {
      const commits = new Commits();
      commits.take(320, (index) => (index % every === 0 ? 0.4 : 6));
      expect(commits.commitsHere).toBe(true);
    }
  });

  it('does not treat a disk as fast when most commits are very slow', () => {
    const commits = new Commits();
    commits.take(320, (index) => (index % 3 === 0 ? 0.4 : 60));
    expect(commits.commitsHere).toBe(false);
    commits.take(320, (index) => (index % 5 === 0 ? 60 : 0.4));
    expect(commits.commitsHere).toBe(true);
  });

  it('switches between the main thread and the background thread with hysteresis', () => {
    const commits = new Commits();
    commits.take(64, () => 1.2);
    expect(commits.commitsHere).toBe(false);
    commits.take(64, () => 0.3);
    commits.take(64, () => 1.2);
    expect(commits.commitsHere).toBe(true);
    commits.take(64, () => 1.8);
    expect(commits.commitsHere).toBe(false);
    commits.take(64, () => 0.3);
    expect(commits.commitsHere).toBe(true);
  });

  it('switches to the background thread after a disk stall, for 100 times the duration of the stall', () => {
    const commits = new Commits();
    commits.take(40, () => 0.2);
    commits.take(1, () => 700);
    expect(commits.commitsHere).toBe(false);
    commits.take(69_900, () => 0.2);
    expect(commits.commitsHere).toBe(false);
    commits.take(200, () => 0.2);
    expect(commits.commitsHere).toBe(true);
    // A short stall does not shorten the penalty of a longer one.
    commits.take(2, (index) => (index === 0 ? 700 : 300));
    commits.take(69_900, () => 0.2);
    expect(commits.commitsHere).toBe(false);
    commits.take(200, () => 0.2);
    expect(commits.commitsHere).toBe(true);
  });

  it('commits large batches on the background thread even if the disk is fast', () => {
    const commits = new Commits();
    const { commitStrategy } = commits;
    commits.take(32, () => 0.2);
    expect(commitStrategy.shouldCommitInline(batch(127, 200_000))).toBe(true);
    for (const large of [batch(128, 200_000), batch(1, 300_000)]) {
      expect(commitStrategy.shouldCommitInline(large)).toBe(false);
      commitStrategy.recordCommit(900, 50, large);
      expect(commits.commitsHere).toBe(true);
    }
    commitStrategy.recordCommit(10_000, 50, batch(128, 200_000));
    expect(commits.commitsHere).toBe(false);
  });
});
