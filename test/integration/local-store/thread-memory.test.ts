/** Tests the measures that limit the memory of a worker's threads. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from '@jest/globals';
import { freeBuffer } from '../../../node/storage/free-buffer.js';
import { workerNodeOptions } from '../../../platform/node-options.js';

it('a freed buffer is detached from its memory', () => {
  const bytes = new Uint8Array(1024);
  freeBuffer(bytes.buffer);
  expect(bytes.buffer.byteLength).toBe(0);
});

it('a storage thread does not inherit the large young generation of the main thread', () => {
  const thread = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { parentPort } from 'node:worker_threads';
    const survivors = [];
    for (let index = 0; index < 6e6; index += 1) survivors[index % 2e5] = { index };
    parentPort.postMessage(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space'));`;
  const module = new URL('../../../node/storage/storage-thread.js', import.meta.url);
  const file = `data:text/javascript,${encodeURIComponent(thread)}`;
  const program = `import(${JSON.stringify(module.href)}).then(({ StorageThread }) => {
    new StorageThread(${JSON.stringify(file)}, {}, (space) => console.log(space.space_size), () => undefined);
  })`;
  const output = execFileSync(process.execPath, [...workerNodeOptions(), '--eval', program]);
  expect(parseInt(output.toString(), 10)).toBeLessThanOrEqual(16 * 1024 * 1024);
});

it('a small buffer in a worker keeps at most 8 KiB alive', () => {
  const measure = `process.on('exit', () => {
    const copies = Array.from({ length: 100 }, () => Buffer.from(new Uint8Array(1000)));
    console.log(copies.at(-1).buffer.byteLength);
  })`;
  const worker = fileURLToPath(new URL('../../../node/main.js', import.meta.url));
  const preload = `data:text/javascript,${encodeURIComponent(measure)}`;
  const output = execFileSync(process.execPath, ['--import', preload, worker, '--help'], {
    encoding: 'utf8',
  });
  // The pool block includes padding for alignment.
  expect(Number(output.trim().split('\n').at(-1))).toBeLessThan(9 * 1024);
});
