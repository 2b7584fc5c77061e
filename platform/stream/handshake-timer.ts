/**
 * Timeout for the steps of a handshake. It fires only after one more poll of the sockets, so that data that
 * arrived while this process was busy still counts as on time.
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
