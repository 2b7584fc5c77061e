/**
 * Demonstrates the worker limit: a real controller process manages that many workers within its memory limit.
 *
 * @level nightly
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, it } from '@jest/globals';
import { parse } from 'yaml';
import { defaultPartitionCount } from '../../../core/ring/partition-count.js';
import { maxWorkerCount } from '../../../core/ring/worker-count.js';
import { memoryMegabytes } from '../../../tools/bench/harness/procfs.js';
import { closeAll } from '../../integration/peers/peer-fixture.js';
import { currentBuild, ManualCluster } from '../harness/manual-cluster.js';
import { ModeledWorkers } from './modeled-workers.js';

const values = parse(readFileSync(path.join(currentBuild, '../charts/kvorum/values.yaml'), 'utf8')) as {
  operator: { resources: { limits: { memory: string } } };
};
const limitMebibytes = Number(/^(\d+)Mi$/.exec(values.operator.resources.limits.memory)?.[1]);
/** Allowance for the Kubernetes client and its caches, which a local controller does not load. */
const kubernetesMebibytes = 100;

let cluster: ManualCluster;
afterEach(async () => {
  closeAll();
  await cluster.stop();
});

it.each([defaultPartitionCount(maxWorkerCount)])(
  `the controller manages ${maxWorkerCount} workers and %i partitions within the operator's memory limit`,
  async (partitions) => {
    const model = new ModeledWorkers();
    const entries = [];
    for (let index = 0; index < maxWorkerCount; index += 1)
      entries.push(await model.add(`production-kvorum-worker-${index}`, `zone-${index % 3}`));
    const workers = [...model.workers.values()];
    // All workers share this process, so their heartbeats can be late.
    const settings = [
      '--workers',
      entries.join(),
      '--heartbeat-timeout',
      '20s',
      '--peer-idle-timeout',
      '60s',
    ];
    cluster = await ManualCluster.create(0, 'c1');
    cluster.partitions = partitions;
    const expectRecovery = async (event: string, isReplicated: boolean) => {
      await cluster.until(`the recovery from ${event}`, ({ partitions: { fullyReplicated } }) => {
        const served = workers.flatMap((worker) =>
          [...worker.replicas.keys()].filter((partition) => worker.serves(partition)),
        );
        return new Set(served).size === partitions && (!isReplicated || fullyReplicated === partitions);
      });
      const peakMebibytes =
        (memoryMegabytes((await cluster.status()).controller.pid, 'VmHWM') * 1e6) / 2 ** 20;
      expect(peakMebibytes).toBeGreaterThan(0);
      expect(peakMebibytes).toBeLessThan(limitMebibytes - kubernetesMebibytes);
    };

    cluster.startController(...settings, '--replacement-delay', '21s');
    await expectRecovery('the creation', true);
    workers[0]?.kill();
    await expectRecovery('the loss of a worker', true);
    await cluster.kill('controller');
    cluster.startController(...settings);
    await expectRecovery('a restart of the controller', true);
    for (const [index, worker] of workers.entries()) if (index % 3 === 1) worker.kill();
    await expectRecovery('the loss of a zone', false);
  },
  600_000,
);
