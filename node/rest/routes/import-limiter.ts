/**
 * Limits the number of concurrent imports per worker, because each buffers several megabytes. When all slots
 * are taken, a very slow upload is evicted for a new one, so that stalled clients cannot block everyone else.
 */

const placesMax = 8;
/** Time spent waiting for a client's data before its upload rate is evaluated. */
const silentMs = 5_000;
const bytesPerSecondMin = 16 * 1024;

/** Thrown when a slow import is evicted to free its slot. */
export class ImportEvictedError extends Error {}

export class ImportLimiter {
  private readonly taken = new Set<ImportSlot>();

  /** @param now - Returns the monotonic time, in milliseconds. */
  constructor(private readonly now: () => number = () => performance.now()) {}

  /** Acquires a slot. Returns null if all are in use and none is slow enough to evict. */
  take(): ImportSlot | null {
    if (this.taken.size >= placesMax && !this.freeOne()) return null;
    const place = new ImportSlot(this.now, () => this.taken.delete(place));
    this.taken.add(place);
    return place;
  }

  private freeOne(): boolean {
    const [slowest] = [...this.taken].sort((one, other) => one.bytesPerSecond - other.bytesPerSecond);
    if (slowest === undefined || slowest.bytesPerSecond >= bytesPerSecondMin) return false;
    slowest.giveWay();
    return true;
  }
}

export class ImportSlot {
  private bytes = 0;
  private waitedMs = 0;
  /** When the current wait for client data started. Null while the server is processing. */
  private waitsSince: number | null = null;
  private wake: (error: ImportEvictedError) => void = () => undefined;
  private isOver = false;

  /** @param leave - Releases the slot. */
  constructor(
    private readonly now: () => number,
    readonly leave: () => void,
  ) {}

  /** Upload rate over the time spent waiting for the client. Infinity until that time reaches `silentMs`. */
  get bytesPerSecond(): number {
    const waitedMs = this.waitedMs + (this.waitsSince === null ? 0 : this.now() - this.waitsSince);
    return waitedMs < silentMs ? Infinity : (1_000 * this.bytes) / waitedMs;
  }

  giveWay(): void {
    this.isOver = true;
    this.leave();
    this.wake(new ImportEvictedError());
  }

  /** Yields the chunks of the request body. Throws {@link ImportEvictedError} if the import is evicted. */
  async *pieces(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const iterator = body[Symbol.asyncIterator]();
    for (;;) {
      if (this.isOver) throw new ImportEvictedError();
      this.waitsSince = this.now();
      const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        this.wake = reject;
        iterator.next().then(resolve, reject);
      });
      this.waitedMs += this.now() - this.waitsSince;
      this.waitsSince = null;
      if (next.done === true) return;
      this.bytes += next.value.length;
      yield next.value;
    }
  }
}
