/**
 * Tests durability across power loss. The writer runs on a loop-mounted disk image, where unsynced data is
 * still in the page cache and not in the image. The test pauses the writer, copies the image, and opens the
 * copy. If mounting is not permitted, it copies the files instead, which only simulates a process crash.
 *
 * @level gate
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { expectAcknowledgedWrites, writerProgram, type Acks } from './crash-assertions.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';
import { until } from '../../support/until.js';

const diskBytes = 96 * 1024 * 1024;
const cuts = 4;
const acksBetween = 150;

function run(command: string, ...of: string[]): void {
  execFileSync(command, of, { stdio: 'pipe' });
}

/** Creates an empty disk image with a journaling file system. */
function makeDisk(image: string): void {
  writeFileSync(image, '');
  truncateSync(image, diskBytes);
  run('mkfs.ext4', '-q', image);
}

/**
 * Mounts the image with a 60-second journal commit interval, so that only explicit syncs commit the journal.
 */
function mount(image: string, directory: string): void {
  mkdirSync(directory, { recursive: true });
  run('mount', '-o', 'loop,commit=60', image, directory);
}

describe('a simulated power loss', () => {
  let directory: string;
  let writer: ChildProcess | null = null;
  const mounted: string[] = [];
  const inDirectory = (name: string) => path.join(directory, name);
  const attach = (name: string) => {
    mount(inDirectory(`${name}.img`), inDirectory(name));
    mounted.push(inDirectory(name));
  };
  /**
   * Creates and mounts a disk image. Returns false on failure: this requires root, and some containers forbid
   * it.
   */
  const attachNew = (name: string) => {
    try {
      makeDisk(inDirectory(`${name}.img`));
      attach(name);
      return true;
    } catch {
      return false;
    }
  };
  beforeEach(() => {
    directory = createTempDirectory();
  });
  afterEach(async () => {
    if (writer?.exitCode === null && writer.signalCode === null) {
      writer.kill('SIGKILL');
      await once(writer, 'exit');
    }
    for (const each of mounted.splice(0)) run('umount', each);
    removeTempDirectory(directory);
  });

  it('loses no acknowledged write', async () => {
    const isDisk = attachNew('live');
    // SIGSTOP does not interrupt a sync in progress, so a copy is valid only if its source has not changed.
    const cut = (name: string) =>
      until('a copy that matches its source', () => {
        const suffix = isDisk ? '.img' : '';
        const [source, copy] = [inDirectory(`live${suffix}`), inDirectory(name + suffix)];
        rmSync(copy, { recursive: true, force: true });
        run('cp', isDisk ? '--sparse=always' : '-R', source, copy);
        run('diff', '-rq', source, copy);
        return true;
      });
    const child = spawn(process.execPath, [writerProgram, 'write', inDirectory('live/data')], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    writer = child;
    const acks: Acks = new Map();
    const atCut: Acks[] = [];
    let count = 0;
    for await (const line of createInterface({ input: child.stdout })) {
      const [word, partition, seq] = line.split(' ');
      if (word !== 'ack') continue;
      acks.set(Number(partition), Number(seq));
      count += 1;
      if (count % acksBetween !== 0) continue;
      child.kill('SIGSTOP');
      writeFileSync(inDirectory(`live/unsynced-${atCut.length}`), 'to be lost');
      await cut(`cut-${atCut.length}`);
      atCut.push(new Map(acks));
      if (atCut.length === cuts) break;
      child.kill('SIGCONT');
    }
    expect(atCut).toHaveLength(cuts);
    for (const [index, known] of atCut.entries()) {
      if (isDisk) attach(`cut-${index}`);
      await expectAcknowledgedWrites(inDirectory(`cut-${index}/data`), known);
    }
    // The test is only meaningful if a copy lacks unsynced data. The kernel may write back some of it early.
    const markers = atCut.map((_, index) => inDirectory(`cut-${index}/unsynced-${index}`));
    expect(markers.some((file) => !existsSync(file) || statSync(file).size === 0)).toBe(isDisk);
  }, 120_000);
});
