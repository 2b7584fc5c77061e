/**
 * Tests a quarantined local store that occupies more than half of its disk, which leaves no space for the
 * rebuild. It is deleted only once the other workers are known to have all of its data.
 *
 * @level full
 */
import { afterEach, expect, jest } from '@jest/globals';
import { ProcessCluster, sleep } from '../harness/cluster.js';
import { SmallDisks } from './small-disks.js';
import { itWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

const workers = ['worker-1', 'worker-2', 'worker-3'];
const diskBytes = 96 * 1024 * 1024;
const value = 'x'.repeat(64 * 1024);
jest.setTimeout(400_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

async function written(running: ProcessCluster, key: string): Promise<void> {
  await until(`${key} is written`, async () => {
    const reply = await fetch(`${running.workerUrl(0)}/v1/kv/${key}`, { method: 'PUT', body: value });
    return reply.ok;
  });
}

itWith('small disks')(
  'a worker deletes a quarantined local store to free space for its rebuild, but only when that is safe',
  async () => {
    const disks = new SmallDisks(workers, diskBytes);
    const running = await ProcessCluster.start(['--workers', '3', '--partitions', '16'], disks);
    cluster = running;
    const tableBytes = () => disks.files('worker-3').get('table.db') ?? 0;
    let keys = 0;
    for (; tableBytes() < 0.55 * diskBytes; keys += 1) await written(running, `key-${keys}`);

    const [other, lossy] = [await running.pidOf('worker-2'), await running.pidOf('worker-3')];
    process.kill(other, 'SIGSTOP');
    process.kill(lossy, 'SIGKILL');
    await until('its log can be taken away', () => {
      disks.lose('worker-3', 'log.db');
      return true;
    });
    const isQuarantined = () => disks.files('worker-3').has('table.db.disowned-1');
    await until('the local store is quarantined', () => isQuarantined());
    // Long enough for the controller and the workers to check it several times.
    await sleep(3_000);
    expect(isQuarantined()).toBe(true);
    process.kill(other, 'SIGCONT');

    await running.waitForRestart('worker-3', lossy);
    await running.settled();
    expect(isQuarantined()).toBe(false);
    const filled = disks.files('worker-3');
    expect(tableBytes() + (filled.get('table.db-wal') ?? 0)).toBeGreaterThan(diskBytes / 2);
    for (const key of ['key-0', `key-${keys - 1}`]) {
      const reply = await fetch(`${running.workerUrl(2)}/v1/kv/${key}?consistency=eventual`);
      expect(await reply.text()).toBe(value);
    }
  },
);
