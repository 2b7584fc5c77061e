/**
 * Timeout for the steps of a handshake. It fires only after one more poll of the sockets, so that data that
 * arrived while this process was busy still counts as on time.
 */
export class HandshakeTimer {
  private timer: NodeJS.Timeout | undefined;
  private lastLook: NodeJS.Immediate | undefined;

  constructor(private readonly expired: (detail: string) => void) {}

  /** Starts the timeout for the next step, and cancels that of the previous one. */
  allow(withinMs: number, detail: string): void {
    this.end();
    this.timer = setTimeout(() => {
      this.lastLook = setImmediate(() => this.expired(detail));
    }, withinMs);
  }

  end(): void {
    clearTimeout(this.timer);
    clearImmediate(this.lastLook);
  }
}
