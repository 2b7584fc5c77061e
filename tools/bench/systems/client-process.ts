/** Runs a Node.js client library in its own process, as an application would, and measures its throughput. */
import { fork, type ChildProcess } from 'node:child_process';
import type { Sample } from '../harness/closed-loop.js';
import { killOnExit, nextMessage } from '../harness/process-group.js';
import { programPath } from './build.js';

export interface LibraryLoad {
  operation: 'get' | 'put';
  /** Number of calls in flight. */
  concurrency: number;
  keys: number;
  seconds: number;
  leadInSeconds: number;
}

export type LibraryCommand = { preload: number } | { measure: LibraryLoad };
export type LibraryReply = { sample: Sample | null } | { error: string };

export class ClientProcess {
  /** Started on first use, and reused so that its code stays optimized. */
  private child: ChildProcess | null = null;

  constructor(
    private readonly system: 'kvorum' | 'etcd',
    private readonly urls: readonly URL[],
  ) {}

  /** Writes the keys that `measure` reads and overwrites. */
  async preload(keys: number): Promise<void> {
    await this.send({ preload: keys });
  }

  async measure(load: LibraryLoad): Promise<Sample> {
    const sample = await this.send({ measure: load });
    if (sample === null) throw new Error('the client process returned no result');
    return sample;
  }

  close(): void {
    this.child?.kill('SIGKILL');
  }

  private async send(command: LibraryCommand): Promise<Sample | null> {
    if (this.child === null) {
      const args = [this.system, ...this.urls.map(({ origin }) => origin)];
      this.child = killOnExit(fork(programPath('library-client'), args, { execArgv: [] }));
      await nextMessage(this.child);
    }
    this.child.send(command, () => undefined);
    const reply = (await nextMessage(this.child)) as LibraryReply;
    if ('error' in reply) throw new Error(reply.error);
    return reply.sample;
  }
}
