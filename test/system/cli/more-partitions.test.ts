/**
 * Runs the documented migration from a default cluster to one with more partitions.
 *
 * @level full
 */
import { afterAll, expect, it, jest } from '@jest/globals';
import { claim, connect, enqueue, snapshot } from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';
import { readRepositoryFile } from '../../support/code-blocks.js';
import { DocumentedHost, type HostCluster } from '../harness/documented-host.js';

jest.setTimeout(300_000);

const host = new DocumentedHost({ options: '--workers 1', startOptions: '', token: '' });
afterAll(() => host.close());

async function partitionCount(cluster: HostCluster): Promise<number> {
  const { bytes } = await cluster.request('GET', '/v1/status');
  return (JSON.parse(bytes.toString()) as { partitions: { total: number } }).partitions.total;
}

it('preserves values, content types, TTLs and the order of jobs', async () => {
  const source = await host.start('npm start -- --data-dir old');
  const target = await host.start('npm start -- --data-dir new --partitions 128');
  expect([await partitionCount(source), await partitionCount(target)]).toEqual([32, 128]);
  const [before, after] = [connect(source.url), connect(target.url)];
  const keys = Array.from({ length: 1_000 }, (_, index) => `key-${index}`);
  for (const key of keys.slice(0, 80)) await source.put(key, key);
  await source.put('image', Buffer.of(0, 255), '&ttl=3600');
  for (const job of ['first', 'second']) await enqueue(before, '{mails}/', job);

  Object.assign(host.environment, { OLD_URL: source.url, NEW_URL: target.url });
  const commands = readRepositoryFile('docs/how-to/scaling.md').match(/npx kvorum .*_URL.*/g) ?? [];
  expect(commands).toHaveLength(3);
  for (const command of commands) await host.run(command);

  const contents = await target.contents();
  expect(Object.keys(contents)).toHaveLength(83);
  expect(contents).toEqual(await source.contents());
  await enqueue(after, '{mails}/', 'third');
  for (const value of ['first', 'second', 'third'])
    expect(await claim(after, '{mails}/')).toMatchObject({ value });
  // Up to 128 partitions, the largest transaction needs no hash tags.
  for (const kv of [before, after, memoryStore()]) expect(await snapshot(kv, keys)).toHaveLength(1_000);
});
