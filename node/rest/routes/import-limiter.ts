/**
 * Limits the number of concurrent imports on a worker, because each import buffers several megabytes. When
 * the limit is reached, a new import can abort and replace one that is uploading very slowly. Stalled clients
 * therefore cannot block all imports.
 */

const maxSlots = 8;
/**
 * Total time that an import may spend waiting for data from its client before it can be aborted as too slow,
 * in milliseconds.
 */
const gracePeriodMs = 5_000;
const bytesPerSecondMin = 16 * 1024;

/** Thrown when a very slow import is aborted so that a new import can run within the concurrency limit. */
export class ImportEvictedError extends Error {}

export class ImportLimiter {
  private readonly slots = new Set<ImportSlot>();

  /**
   * Creates a limiter with no running imports.
   *
   * @param now - Returns the monotonic time, in milliseconds.
   */
  constructor(private readonly now: () => number = () => performance.now()) {}

  /**
   * Reserves capacity for one import. Returns null if the concurrency limit is reached and no running import
   * is slow enough to be aborted.
   */
  acquire(): ImportSlot | null {
    if (this.slots.size >= maxSlots && !this.evictSlowest()) return null;
    const slot = new ImportSlot(this.now, () => this.slots.delete(slot));
    this.slots.add(slot);
    return slot;
  }

  private evictSlowest(): boolean {
    const [slowest] = [...this.slots].sort((one, other) => one.bytesPerSecond - other.bytesPerSecond);
    if (slowest === undefined || slowest.bytesPerSecond >= bytesPerSecondMin) return false;
    slowest.evict();
    return true;
  }
}

class ImportSlot {
  private bytes = 0;
  private waitedMs = 0;
  /**
   * Time at which the import started to wait for more data from the client; null while the server is
   * processing data.
   */
  private waitsSince: number | null = null;
  private wake: (error: ImportEvictedError) => void = () => undefined;
  private isEvicted = false;

  /**
   * Creates the record of one running import, which measures how fast its client uploads data.
   *
   * @param release - Removes this import from the count of concurrent imports.
   */
  constructor(
    private readonly now: () => number,
    readonly release: () => void,
  ) {}

  /**
   * The client's upload rate: the bytes received, divided by the time spent waiting for them. Time that the
   * server spends processing the data is not counted. The rate is Infinity during the first `gracePeriodMs`
   * of waiting, so that a new import is not considered slow.
   */
  get bytesPerSecond(): number {
    const waitedMs = this.waitedMs + (this.waitsSince === null ? 0 : this.now() - this.waitsSince);
    return waitedMs < gracePeriodMs ? Infinity : (1_000 * this.bytes) / waitedMs;
  }

  evict(): void {
    this.isEvicted = true;
    this.release();
    this.wake(new ImportEvictedError());
  }

  /** Yields the chunks of the request body. Throws {@link ImportEvictedError} if the import is evicted. */
  async *chunks(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const iterator = body[Symbol.asyncIterator]();
    for (;;) {
      if (this.isEvicted) throw new ImportEvictedError();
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
