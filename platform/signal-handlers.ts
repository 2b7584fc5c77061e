/** Signal handlers that are installed only for the duration of an operation. */

/**
 * Installs a temporary signal handler.
 *
 * Node.js queues signals until the event loop polls, and discards a queued signal when its last listener is
 * removed. The handler is therefore replaced by a listener that applies the signal's default action.
 *
 * @returns A function that removes the handler. It may be called more than once.
 */
export function handleSignals(
  signals: readonly NodeJS.Signals[],
  handler: (signal: NodeJS.Signals) => void,
): () => void {
  for (const signal of signals) process.on(signal, handler);
  return () => {
    for (const signal of signals) {
      // It runs first and only once, so that it does not affect listeners that count the other listeners.
      if (process.listenerCount(signal, raiseIfUnhandled) === 0)
        process.prependOnceListener(signal, raiseIfUnhandled);
      process.off(signal, handler);
    }
  };
}

/** Terminates the process by the default action of a signal, unless a handler is installed for it. */
export function raiseSignal(signal: NodeJS.Signals): void {
  process.off(signal, raiseIfUnhandled);
  process.kill(process.pid, signal);
}

function raiseIfUnhandled(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) === 0) raiseSignal(signal);
}
