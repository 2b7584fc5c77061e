/**
 * Frees large buffers without waiting for the garbage collector. A storage thread allocates few objects, so V8
 * collects its buffers only after about 64 MiB of them have accumulated.
 */
import { MessageChannel } from 'node:worker_threads';

/** A closed port still takes ownership of transferred buffers, and discards them. */
const { port1: closedPort } = new MessageChannel();
closedPort.close();

/** Releases the memory of `buffer`. Afterwards, the buffer and all views of it are empty. */
export function freeBuffer(buffer: ArrayBuffer): void {
  closedPort.postMessage(null, [buffer]);
}
