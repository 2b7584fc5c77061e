/**
 * Timeout for each step of the handshake between two cluster processes. When the time is up, the timer lets
 * the event loop read the sockets once more before it reports a timeout. A response that arrived while this
 * process was busy is therefore not treated as late.
 */
export class HandshakeTimer {
  private timer: NodeJS.Timeout | undefined;
  private finalPoll: NodeJS.Immediate | undefined;

  constructor(private readonly onTimeout: (detail: string) => void) {}

  /** Starts the timeout for the next step, and cancels that of the previous one. */
  start(timeoutMs: number, detail: string): void {
    this.cancel();
    this.timer = setTimeout(() => {
      this.finalPoll = setImmediate(() => this.onTimeout(detail));
    }, timeoutMs);
  }

  cancel(): void {
    clearTimeout(this.timer);
    clearImmediate(this.finalPoll);
  }
}
