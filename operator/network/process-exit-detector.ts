/**
 * Detects promptly that a remote process has exited. It keeps an idle TCP connection to the process and
 * reconnects when that closes. A refused reconnection means that the process no longer listens. A timeout is
 * not evidence of an exit. Neither is a refusal if no connection ever succeeded, because a firewall may be
 * refusing all of them.
 *
 *   waiting --> connecting --> open --(closed)--> reconnecting --(refused)--> exited
 *      ^____________|________________________________|  any other result
 */
import { connect, type Socket } from 'node:net';
import type { Address } from '../ports.js';

const retryMs = 1_000;
const connectTimeoutMs = 1_000;

/**
 * Calls `ended` at most once, when the process at `address` exits. Returns a function that stops watching.
 */
export function watchProcessExit(address: Address, ended: () => void): () => void {
  let socket: Socket | null = null;
  let timer: NodeJS.Timeout | null = null;
  let isStopped = false;
  let wasOpen = false;
  const stop = () => {
    isStopped = true;
    if (timer !== null) clearTimeout(timer);
    socket?.destroy();
  };
  const dial = () => {
    let code: string | undefined;
    let openedAt: number | null = null;
    const attempt = connect(address);
    socket = attempt;
    attempt.setTimeout(connectTimeoutMs, () => attempt.destroy());
    attempt.on('connect', () => {
      wasOpen = true;
      openedAt = performance.now();
      attempt.setTimeout(0);
      // Discard incoming data: unread data would prevent the close from being detected.
      attempt.resume();
    });
    attempt.on('error', (error: NodeJS.ErrnoException) => (code = error.code));
    attempt.on('close', () => {
      if (isStopped) return;
      // Reconnect immediately only after a long-lived connection: a proxy may accept and close every
      // connection.
      if (openedAt !== null && performance.now() - openedAt >= retryMs) return dial();
      if (wasOpen && code === 'ECONNREFUSED') {
        stop();
        return ended();
      }
      timer = setTimeout(dial, retryMs);
    });
  };
  dial();
  return stop;
}
