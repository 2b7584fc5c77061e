/**
 * Runs the program of the shop tutorial while a worker is killed.
 *
 * @level full
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { codeBlocks, readRepositoryFile } from '../../support/code-blocks.js';
import { until } from '../../support/until.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { removeExamples, transpileExample, writeExamples } from './documented-code.js';

const page = 'docs/tutorials/shop.md';
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '8', '--no-restart']);
  await cluster.settled();
}, 300_000);

afterAll(async () => {
  removeExamples();
  await cluster.stop();
});

it('the shop prints the documented output if a worker is killed after the first line', async () => {
  const pid = await until(() => cluster.pidOf('worker-2'));
  const env = { ...process.env, KVORUM_URL: [0, 1, 2, 3].map((index) => cluster.workerUrl(index)).join() };
  const running = promisify(execFile)(process.execPath, writeExamples(page).map(transpileExample), {
    env,
    timeout: 180_000,
  });
  running.child.stdout?.once('data', () => process.kill(pid, 'SIGKILL'));
  const documented = codeBlocks(readRepositoryFile(page)).find(({ language }) => language === 'text');
  const normalize = (output = '') => output.replace(/\d{13}/, 'TIME').trim();
  expect(normalize((await running).stdout)).toBe(normalize(documented?.commands));
}, 200_000);
