/**
 * Makes SIGTERM and SIGINT terminate a process that runs as PID 1, as they would any other process.
 *
 * The kernel does not apply the default action of a signal to PID 1. A container would therefore ignore a
 * SIGTERM that arrives while its program is still loading, and run until its grace period ends. The container
 * image preloads this module through `NODE_OPTIONS`, because a static import is evaluated only after all
 * modules have been loaded. A handler that the program installs later takes precedence.
 */
import { constants } from 'node:os';

if (process.pid === 1) {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}
