/**
 * Applies load through `@kvorum/client` or `etcd3` with their default settings. Controlled by `ClientProcess`.
 *
 *   node library-client.js kvorum|etcd URL…
 */
import { measure, type Sample } from '../harness/closed-loop.js';
import { randomIndex, times } from '../harness/indexing.js';
import { retry } from '../harness/timing.js';
import type { LibraryCommand, LibraryReply } from '../systems/client-process.js';

interface Library {
  get(key: string): Promise<string | null | undefined>;
  put(key: string, value: string): Promise<unknown>;
}

const [, , system, ...urls] = process.argv;
const value = 'v'.repeat(256);
const library = system === 'etcd' ? await connectEtcd() : await connectKvorum();

async function connectKvorum(): Promise<Library> {
  const { connect } = await import('@kvorum/client');
  const kv = connect(urls);
  return { get: async (key) => (await kv.get(key))?.value, put: (key, text) => kv.put(key, text) };
}

async function connectEtcd(): Promise<Library> {
  const { Etcd3 } = await import('etcd3');
  const client = new Etcd3({ hosts: urls });
  return { get: (key) => client.get(key).string(), put: (key, text) => client.put(key).value(text).exec() };
}

async function put(index: number): Promise<void> {
  await library.put(`client/${index}`, value);
}

async function get(index: number): Promise<void> {
  if ((await library.get(`client/${index}`)) !== value)
    throw new Error(`client/${index} has the wrong value`);
}

async function execute(command: LibraryCommand): Promise<Sample | null> {
  if ('preload' in command) {
    let next = 0;
    const write = async () => {
      for (let index = next++; index < command.preload; index = next++) await retry(() => put(index));
    };
    await Promise.all(times(256, write));
    return null;
  }
  const { operation, concurrency, keys, seconds, leadInSeconds } = command.measure;
  const call = operation === 'get' ? get : put;
  const load = {
    clients: concurrency,
    connect: () => Promise.resolve({ close: () => undefined }),
    prepare: () => () => call(randomIndex(keys)),
  };
  return measure({ cpuMicros: () => 0 }, load, seconds, leadInSeconds);
}

const reply = (message: LibraryReply) => process.send?.(message);
process.on('message', (command: LibraryCommand) => {
  execute(command).then(
    (sample) => reply({ sample }),
    (error: unknown) => reply({ error: String(error) }),
  );
});
process.on('disconnect', () => process.exit(0));
reply({ sample: null });
