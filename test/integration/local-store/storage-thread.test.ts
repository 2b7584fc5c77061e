/** better-sqlite3 aborts the process if a thread is stopped while it loads the addon. */
import { expect, it } from '@jest/globals';
import { StorageThread } from '../../../node/storage/storage-thread.js';

const moduleUrl = new URL('../../../node/storage/storage-thread.js', import.meta.url);

/** Starts a thread that runs `ending` after a slow start, and returns what the thread has done so far. */
function startSlowThread(ending: string) {
  const program = `
    import { workerData } from 'node:worker_threads';
    import { serveThreadRequests } from ${JSON.stringify(moduleUrl.href)};
    Atomics.wait(workerData, 0, 0, 100);
    Atomics.store(workerData, 0, 1);
    ${ending}`;
  const isLoaded = new Int32Array(new SharedArrayBuffer(4));
  const events: unknown[] = [];
  const record = (event: unknown) => void events.push(event);
  const file = `data:text/javascript,${encodeURIComponent(program)}`;
  const thread = new StorageThread(file, { workerData: isLoaded }, record, record);
  return { thread, state: () => ({ isLoaded: Atomics.load(isLoaded, 0) === 1, events }) };
}

it.each([
  ['serves requests', 'serveThreadRequests(() => undefined);'],
  ['fails', "throw new Error('cannot open the file');"],
])('ending a storage thread during its start waits until it %s', async (_title, ending) => {
  const { thread, state } = startSlowThread(ending);
  await thread.end();
  expect(state()).toEqual({ isLoaded: true, events: [] });
});

it('the start of a storage thread is not reported as a reply', async () => {
  const { thread, state } = startSlowThread('serveThreadRequests(() => undefined);');
  await thread.started;
  const observed = structuredClone(state());
  await thread.end();
  expect(observed).toEqual({ isLoaded: true, events: [] });
});
