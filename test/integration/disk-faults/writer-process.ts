/**
 * Writer process that the storage tests spawn. Usage: `writer-process <mode> <folder>`
 *
 *   write   writes until killed, and prints `ack <partition> <seq>` after each write is durable
 *   count   commits sequentially, then concurrently; marks each phase in an strace output by checking
 *           whether a marker file exists
 */
import { existsSync, writeSync } from 'node:fs';
import type { RecoveredReplica } from '../../../core/protocol/messages/log-writer-command.js';
import { append, entry, promise, sync } from '../local-store/entries.js';
import { apply, checkpoint, open, submitDone } from '../local-store/temp-directory.js';
import { alternateStrategies } from '../log/commit-strategies.js';
import type { LocalStore } from '../../../node/storage/open-local-store.js';
import { writtenPartitions, writtenValue } from './written-values.js';

function print(line: string): void {
  writeSync(1, `${line}\n`);
}

/**
 * Starts a new epoch on top of the recovered log, then appends, commits, applies and compacts as a worker
 * would.
 */
async function writePartition(
  store: LocalStore,
  partition: number,
  found: RecoveredReplica | undefined,
): Promise<void> {
  const epoch = Math.max(found?.promisedEpoch ?? 0, found?.syncedEpoch ?? 0) + 1;
  let seq = found?.lastSeq ?? 0;
  await submitDone(store, [promise(partition, epoch)]);
  await submitDone(store, [sync(partition, epoch, seq)]);
  const waiting = [...(found?.tail ?? [])];
  for (;;) {
    const count = 1 + (seq % 7);
    const added = Array.from({ length: count }, (_, index) => {
      const at = seq + 1 + index;
      return entry(epoch, at, { key: `${partition}/${at}`, value: writtenValue(partition, at) });
    });
    seq += count;
    await submitDone(store, [append(partition, epoch, added)]);
    print(`ack ${partition} ${seq}`);
    store.log.submit([{ type: 'recordCommits', commits: [{ partition, seq, acks: [] }] }], () => undefined);
    waiting.push(...added);
    if (waiting.length < 40) continue;
    await apply(store, partition, waiting.splice(0));
    const synced = await checkpoint(store);
    const durable = synced.find((position) => position.partition === partition)?.seq ?? 0;
    if (durable < seq) throw new Error('the checkpoint left something out');
    await submitDone(store, [{ type: 'trim', partition, throughSeq: Math.max(0, durable - 10) }]);
  }
}

async function write(directory: string): Promise<void> {
  const onFailure = (error: Error) => {
    print(`failed ${error.message}`);
    process.exit(70);
  };
  const store = await open(directory, {
    walBytes: 128 * 1024,
    onFailure,
    commitStrategy: alternateStrategies(),
  });
  print(`open ${store.recovered.bootCount}`);
  const replicas = new Map(store.recovered.replicas.map((replica) => [replica.partition, replica]));
  await Promise.all(
    writtenPartitions.map((partition) => writePartition(store, partition, replicas.get(partition))),
  );
}

async function count(directory: string): Promise<void> {
  const store = await open(directory);
  await submitDone(store, [promise(1, 1), sync(1, 1)]);
  const mark = (name: string) => {
    existsSync(`/mark-${name}`);
    print(`${name} ${store.log.commitCount}`);
  };
  mark('single');
  for (let seq = 1; seq <= 50; seq += 1) await submitDone(store, [append(1, 1, [entry(1, seq)])]);
  mark('shared');
  let seq = 50;
  const client = async () => {
    for (let round = 0; round < 10; round += 1) {
      seq += 1;
      await submitDone(store, [append(1, 1, [entry(1, seq)])]);
    }
  };
  await Promise.all(Array.from({ length: 64 }, client));
  mark('end');
  await store.close();
}

const [, , mode, directory = ''] = process.argv;
if (mode === 'write') await write(directory);
if (mode === 'count') await count(directory);
