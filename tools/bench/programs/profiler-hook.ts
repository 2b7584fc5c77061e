/**
 * Profiling hook, loaded into every thread of a process with `node --import`. SIGUSR2 toggles the V8 sampling
 * profiler on all threads. Each thread writes its profile and records its kernel thread ID, so that kernel
 * CPU accounting can be attributed to named threads.
 *
 *   PROFILE_DIRECTORY/<pid>-<thread>-<tid>.tid          written when the thread starts
 *   PROFILE_DIRECTORY/<pid>-<thread>-<tid>.cpuprofile   written after the second signal
 */
import { readlinkSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import path from 'node:path';
import { BroadcastChannel, isMainThread } from 'node:worker_threads';

const samplingMicros = 200;
const directory = process.env.PROFILE_DIRECTORY;

function record(target: string): void {
  const program = path.basename(process.argv[1] ?? 'node', '.js');
  const thread = isMainThread ? 'main' : program;
  const tid = path.basename(readlinkSync('/proc/thread-self'));
  const file = path.join(target, `${process.pid}-${thread}-${tid}`);
  writeFileSync(`${file}.tid`, '');
  let session: Session | null = null;
  const toggle = () => {
    if (session === null) {
      session = new Session();
      session.connect();
      session.post('Profiler.enable');
      session.post('Profiler.setSamplingInterval', { interval: samplingMicros });
      session.post('Profiler.start');
      return;
    }
    const stopped = session;
    session = null;
    stopped.post('Profiler.stop', (_error, { profile }) => {
      writeFileSync(`${file}.cpuprofile`, JSON.stringify(profile));
      stopped.disconnect();
    });
  };
  const channel = new BroadcastChannel('kvorum profile');
  channel.unref();
  if (isMainThread) {
    process.on('SIGUSR2', () => {
      channel.postMessage(null);
      toggle();
    });
  } else {
    channel.onmessage = toggle;
  }
}

if (directory !== undefined) record(directory);
