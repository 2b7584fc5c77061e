/** Worker discovery in local mode: a fixed list from the configuration. */
import type { ControllerInbox, ExpectedWorker } from '../ports.js';

export class LocalWorkers {
  constructor(
    private readonly workers: ExpectedWorker[],
    /** Whether clients must use TLS. */
    private readonly isSecure: boolean,
    private readonly inbox: Pick<ControllerInbox, 'workersExpected'>,
  ) {}

  /** Passes the list to the controller. It never changes, so this is needed only once. */
  start(): void {
    const { isSecure } = this;
    this.inbox.workersExpected(this.workers.map((worker) => ({ ...worker, isSecure })));
  }
}
