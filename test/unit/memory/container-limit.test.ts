import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from '@jest/globals';

it.each([
  [600 * 2 ** 20, 600 * 2 ** 20],
  [0, 2 ** 30],
  [2 ** 63, 2 ** 30],
])('a worker whose cgroup reports a limit of %d bytes divides %d', (reported, expected) => {
  const config = pathToFileURL(path.resolve(import.meta.dirname, '../../../node/config.js'));
  const program = `process.constrainedMemory = () => ${reported};
    import('${config.href}').then((module) => console.log(String(module.readWorkerConfiguration().limits.memoryLimit)));`;
  const env = {
    KVORUM_ID: 'a',
    KVORUM_CLUSTER_ID: 'c',
    KVORUM_DATA_DIR: 'data',
    KVORUM_CLUSTER_KEY_FILE: 'key',
  };
  expect(Number(execFileSync(process.execPath, ['--eval', program], { env, encoding: 'utf8' }))).toBe(
    expected,
  );
});
