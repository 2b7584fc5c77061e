/** @level gate */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { kvorum, program } from './command.js';
import { testKeyPair } from '../../support/age-key-pair.js';

const launcher = path.resolve(import.meta.dirname, '../../../cli/local/main.js');

describe('the kvorum CLI', () => {
  it('completes commands and options in bash', async () => {
    const { code, stdout } = await kvorum(['completion', 'bash']);
    expect(code).toBe(0);
    const completed = (...args: string[]) => {
      const type = `COMP_WORDS=(${args.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${args.length - 1}`;
      const script = `${stdout.toString()}\n${type}\n_kvorum\necho "\${COMPREPLY[*]}"`;
      return spawnSync('bash', ['-c', script], { encoding: 'utf8' }).stdout.trim();
    };
    expect(completed('kvorum', 'st')).toBe('start status');
    expect(completed('kvorum', 'set', 'key', '--if')).toBe('--if-absent --if-match');
    expect(completed('kvorum', 'start', '--work')).toBe('--workers');
    expect(completed('kvorum', 'start', '--fence')).toBe('');
    expect(completed('kvorum', 'restore-cluster', '--data')).toBe('--data-dir');
    expect(completed('kvorum', 'restore', '--data')).toBe('');
  });

  it.each([
    ['restore --from backups --data-dir new', 'run: kvorum restore-cluster'],
    ['restore --workers 1 --data-dir=new', 'run: kvorum restore-cluster'],
    ['restore users/ --data-dir new', 'run: kvorum restore-cluster'],
    ['restore-cluster --from backups', '--data-dir is required'],
    ['--kube restore-cluster --from backups', 'works only locally'],
    ['constructor', 'unknown command'],
  ])('`%s` exits with 2 and prints "%s"', async (line, message) => {
    const { code, stderr } = await kvorum(line.split(' '));
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(message) });
  });

  it.each([
    'restore-cluster --from absent --data-dir new',
    'verify . --restore',
    'start --data-dir /dev/null/data',
  ])('`%s` warns only about the variables that no command reads', (words) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-variables-'));
    const names = ['URL', 'TOKEN', 'TOKEN_FILE', 'CA', 'BACKUP_IDENTITY', 'BACKUP_CREDENTIALS', 'ATT'];
    const env = Object.fromEntries(names.map((name) => [`KVORUM_${name}`, 'key.txt']));
    writeFileSync(path.join(directory, 'key.txt'), testKeyPair.identity);
    const options = { cwd: directory, env, encoding: 'utf8', timeout: 60_000 } as const;
    const { stderr } = spawnSync(process.execPath, [program, ...words.split(' ')], options);
    rmSync(directory, { recursive: true });
    expect(stderr.match(/\w+(?= is not a known setting)/g)).toEqual(['KVORUM_ATT']);
  });

  it('`help restore-cluster` lists the options of the command', async () => {
    expect((await kvorum(['help', 'restore-cluster'])).stdout.toString()).toContain('--data-dir <DIR>');
  });

  it('exits with 3 if a value cannot be written to stdout completely', async () => {
    const value = Buffer.alloc(2 ** 20, 'kvorum');
    const store = createServer((_request, response) => response.writeHead(200, { ETag: '"1-1"' }).end(value));
    await new Promise<void>((resolve) => store.listen(0, '127.0.0.1', resolve));
    const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-room-'));
    try {
      const { port } = store.address() as AddressInfo;
      const command = `"$0" "$1" get key --endpoint localhost:${port}`;
      const codeOf = (script: string) =>
        new Promise((resolve) => {
          const child = spawn('bash', ['-c', script, process.execPath, program], {
            cwd: directory,
            stdio: 'ignore',
          });
          child.once('close', resolve);
        });
      expect(await codeOf(`${command} > whole`)).toBe(0);
      expect(readFileSync(path.join(directory, 'whole')).equals(value)).toBe(true);
      expect(await codeOf(`ulimit -f 100; ${command} > part`)).toBe(3);
      // A reader that closes the pipe early is not a failure.
      expect(await codeOf(`set -o pipefail; ${command} | head -c 10`)).toBe(0);
    } finally {
      store.close().closeAllConnections();
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('`unquarantine` exits with 2 if the directory has no quarantined data', async () => {
    const { code, stderr } = await kvorum(['unquarantine', import.meta.dirname, '7']);
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining('store 7 not found') });
  });

  it('accepts the same options for `kvorum start` as `npm start` does', async () => {
    const own = await kvorum(['start', '--help']);
    expect(own.code).toBe(0);
    expect(own.stdout.toString()).toContain('--workers');
    expect(own.stdout.toString()).toBe(
      spawnSync(process.execPath, [launcher, '--help'], { encoding: 'utf8' }).stdout,
    );
    const rejected = await kvorum(['start', '--partitions', '3'], {
      environment: { KVORUM_URL: 'http://store' },
    });
    expect(rejected).toMatchObject({ code: 2, stderr: expect.stringContaining('a power of two') });
    expect(rejected.stderr).not.toContain('KVORUM_URL');
  });
});
