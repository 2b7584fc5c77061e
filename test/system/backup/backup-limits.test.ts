/**
 * Backups of a cluster with the largest values and almost no history, restored into clusters with lower
 * limits. The data is restored exactly, or the command fails and names the setting.
 *
 * @level nightly
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { exitCodes } from '../../../cli/exit-codes.js';
import { valueBytesUpperBound } from '../../../core/limits.js';
import { maxSizeLimitFlags } from '../../../platform/configuration/limit-settings.js';
import { describeWith } from '../../support/conditional-tests.js';
import { sleep } from '../harness/cluster.js';
import { DocumentedHost, type Contents, type HostCluster } from '../harness/documented-host.js';

jest.setTimeout(600_000);

const longKey = 'long/'.padEnd(1_024, 'k');
const shortIdempotencyMs = 5_000;

describeWith('bash')('a backup with non-default limits', () => {
  let host: DocumentedHost;
  let source: HostCluster;
  let contents: Contents;
  /** Version and contents of `large/2` before it was overwritten. */
  let earlier: { version: string; content: string | undefined };

  const increment = (cluster: HostCluster) =>
    cluster.request('POST', '/v1/kv/counter?increment=1', undefined, { 'Idempotency-Key': 'once' });

  async function restored(
    directory: string,
    restoreOptions: string,
    startOptions: string,
  ): Promise<HostCluster> {
    await host.run(`npm run restore -- --from /backups --data-dir ${directory} ${restoreOptions}`);
    return host.start(`npm start -- --data-dir ${directory} ${startOptions}`);
  }

  beforeAll(async () => {
    host = new DocumentedHost({ options: '--workers 1', startOptions: '', token: '' });
    const history = '--history-bytes 1KiB --max-log-bytes-per-partition 1MiB --apply-delay 100ms';
    const archive = '--backup-target /backups --log-archive-interval 1s';
    source = await host.start(
      `npm start -- --partitions 1 ${history} ${archive} ${maxSizeLimitFlags.join(' ')}`,
    );
    await host.archived();
    await increment(source);
    const agedRecord = sleep(2 * shortIdempotencyMs);
    // Zero bytes are the worst case for JSON, which needs six bytes for each.
    await source.put('largest/1', Buffer.alloc(valueBytesUpperBound));
    const version = await source.put('large/2', randomBytes(2 ** 21));
    earlier = { version, content: (await source.contents())['large/2'] };
    await source.put('large/2', randomBytes(2 ** 21));
    await source.put(longKey, 'value');
    await agedRecord;
    await source.put('small', 'value');
    contents = await source.contents();
    await host.archived();
  });
  afterAll(() => host.close());

  describe('a restored cluster with lower size limits than the original', () => {
    let cluster: HostCluster;
    beforeAll(async () => {
      cluster = await restored('lower', '', '--max-key-bytes 32');
    });
    afterAll(() => host.stopClusters(1));

    it('keeps all keys and idempotency records, even if a key or value exceeds the new limits', async () => {
      await increment(cluster);
      expect(await cluster.contents()).toEqual(contents);
    });

    it.each([
      ['large/', 'large/2', '--max-value-bytes'],
      ['largest/', 'largest/1', '--max-value-bytes'],
      ['long/', longKey, '--max-key-bytes'],
    ])(
      'fails to restore oversized keys with the prefix %s, and names the setting to raise',
      async (prefix, key, setting) => {
        await cluster.delete(key);
        const before = await cluster.contents();
        const restore = `restore ${prefix} --from /backups --at ${new Date().toISOString()}`;
        const undo = `undo large/2 --archive /backups --to ${earlier.version}`;
        const commands = [`${restore} --dry-run`, restore, ...(key === 'large/2' ? [undo] : [])];
        for (const command of commands) {
          const { code, output } = await host.attempt(`npx kvorum ${command} --endpoint ${cluster.url}`);
          expect(output).toContain(setting);
          expect(code).toBe(exitCodes.usage.code);
        }
        expect(await cluster.contents()).toEqual(before);
      },
    );

    it('lists the archived versions of a key that is too long for the new limit', async () => {
      const listed = await host.run(
        `npx kvorum history ${longKey} --archive /backups --endpoint ${cluster.url}`,
      );
      expect(listed).toContain('5 bytes');
    });
  });

  it('`npm run restore` discards idempotency records that are older than --idempotency-ttl', async () => {
    const cluster = await restored('forgetful', `--idempotency-ttl ${shortIdempotencyMs}ms`, '');
    await increment(cluster);
    expect((await cluster.request('GET', '/v1/kv/counter')).bytes.toString()).toBe('2');
    await host.stopClusters(1);
  });

  it('passes `kvorum verify`, including a test restore', async () => {
    await host.run('npx kvorum backup');
    await host.run('npx kvorum verify /backups --all');
    const report: unknown = JSON.parse(await host.run('npx kvorum verify /backups --restore --output json'));
    expect(report).toMatchObject({ keys: Object.keys(contents).length });
  });

  it('restores deleted keys and earlier versions into the cluster that it was taken from', async () => {
    await source.delete(...Object.keys(contents));
    await host.run(`npx kvorum restore '' --from /backups`);
    expect(await source.contents()).toEqual(contents);
    await host.run(`npx kvorum undo large/2 --archive /backups --to ${earlier.version}`);
    expect(await source.contents()).toEqual({ ...contents, 'large/2': earlier.content });
  });
});
