/** @level gate */
import { execFileSync, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { expectAcknowledgedWrites, writerProgram, type Acks } from './crash-assertions.js';
import { createTempDirectory, open, removeTempDirectory } from '../local-store/temp-directory.js';
import { itWith } from '../../support/conditional-tests.js';

/**
 * Starts the writer and kills it `killAfterMs` after its first acknowledgment, or after its start if the
 * value is negative. Returns the number of acknowledgments.
 */
async function writeAndKill(directory: string, killAfterMs: number, acks: Acks): Promise<number> {
  const child = spawn(process.execPath, [writerProgram, 'write', directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'exit');
  const kill = () => child.kill('SIGKILL');
  if (killAfterMs < 0) setTimeout(kill, -killAfterMs);
  let count = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    const [word, partition, seq] = line.split(' ');
    if (word !== 'ack') continue;
    if (count === 0 && killAfterMs >= 0) setTimeout(kill, killAfterMs);
    count += 1;
    acks.set(Number(partition), Number(seq));
  }
  const [code, signal] = (await ended) as [number | null, string | null];
  expect({ code, signal }).toEqual({ code: null, signal: 'SIGKILL' });
  return count;
}

/** Runs the writer under a command that injects disk errors. Returns the writer's last line of output. */
async function writeUntilBroken(command: string, commandArguments: string[], acks: Acks): Promise<string> {
  const child = spawn(command, commandArguments, { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  let last = '';
  for await (const line of createInterface({ input: child.stdout })) {
    const [word, partition, seq] = line.split(' ');
    if (word === 'ack') acks.set(Number(partition), Number(seq));
    last = line;
  }
  expect((await ended)[0]).toBe(70);
  return last;
}

/** Counts the syncs of the log's WAL file between two markers in an strace output. */
function syncsBetween(trace: string, from: string, to: string): number {
  const lines = trace.split('\n');
  const start = lines.findIndex((line) => line.includes(`/mark-${from}`));
  const end = lines.findIndex((line) => line.includes(`/mark-${to}`));
  expect([start, end].every((at) => at >= 0)).toBe(true);
  return lines.slice(start, end).filter((line) => /f(data)?sync\(\d+<[^>]*log\.db-wal>/.test(line)).length;
}

describe('a process that writes to a local store', () => {
  let directory: string;
  beforeEach(() => {
    directory = createTempDirectory();
  });
  afterEach(() => removeTempDirectory(directory));

  it('loses no acknowledged write when killed at a dozen different times', async () => {
    const acks: Acks = new Map();
    let acknowledged = 0;
    // A slow machine needs more than one pass to acknowledge enough writes.
    while (acknowledged <= 50) {
      for (const killAfterMs of [40, 5, 150, -120, 1, 300, -250, 20, 80, -400, 220, 60]) {
        acknowledged += await writeAndKill(directory, killAfterMs, acks);
        await expectAcknowledgedWrites(directory, acks);
      }
    }
  }, 180_000);

  it('exits on a write error, and recovers all acknowledged writes', async () => {
    await (await open(directory)).close();
    // Writes beyond 600 blocks of 512 bytes fail, which simulates a failing disk.
    const script = 'trap "" XFSZ; ulimit -f 600; exec "$0" "$@"';
    const command = ['-c', script, process.execPath, writerProgram, 'write', directory];
    const acks: Acks = new Map();
    expect(await writeUntilBroken('/bin/sh', command, acks)).toMatch(/^failed .*SQLITE_IOERR/);
    expect(Math.max(...acks.values())).toBeGreaterThan(20);
    await expectAcknowledgedWrites(directory, acks);
  }, 60_000);

  itWith('strace')(
    'exits on a sync error without acknowledging the affected writes',
    async () => {
      await (await open(directory)).close();
      // Skips the first syncs, which occur during startup.
      const fault = ['-f', '-q', '-o', '/dev/null', '-e', 'inject=fdatasync:error=EIO:when=60+'];
      const command = [...fault, process.execPath, writerProgram, 'write', directory];
      const acks: Acks = new Map();
      expect(await writeUntilBroken('strace', command, acks)).toMatch(/^failed commit: EIO/);
      expect(acks.size).toBeGreaterThan(0);
      await expectAcknowledgedWrites(directory, acks);
    },
    60_000,
  );

  itWith('strace')(
    'syncs once per commit, and groups concurrent writes into one commit',
    () => {
      const trace = path.join(directory, 'trace');
      const data = path.join(directory, 'data');
      const calls = 'trace=fsync,fdatasync,access,faccessat,faccessat2,stat,statx,newfstatat';
      const command = ['-f', '-y', '-e', calls, '-o', trace, process.execPath, writerProgram, 'count', data];
      const output = execFileSync('strace', command).toString();
      const commits = new Map(
        output
          .trim()
          .split('\n')
          .map((line) => line.split(' ') as [string, string]),
      );
      const commitsBetween = (from: string, to: string) =>
        Number(commits.get(to)) - Number(commits.get(from));
      const calledAtAll = readFileSync(trace, 'utf8');
      expect(commitsBetween('single', 'shared')).toBe(50);
      expect(syncsBetween(calledAtAll, 'single', 'shared')).toBe(50);
      expect(syncsBetween(calledAtAll, 'shared', 'end')).toBe(commitsBetween('shared', 'end'));
      // 640 writes from 64 clients.
      expect(commitsBetween('shared', 'end')).toBeLessThan(320);
    },
    120_000,
  );
});
