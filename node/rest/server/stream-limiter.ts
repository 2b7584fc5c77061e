/**
 * Counts watch and response streams. They have a separate limit and are never evicted for other connections.
 */
export class StreamLimiter {
  private readonly open = new Set<object>();

  constructor(
    private readonly streamsMax: number,
    private readonly changed: (count: number) => void,
  ) {}

  get count(): number {
    return this.open.size;
  }

  get isFull(): boolean {
    return this.open.size >= this.streamsMax;
  }

  add(stream: object): void {
    this.open.add(stream);
    this.changed(this.count);
  }

  /** Unregisters a stream. Idempotent. */
  remove(stream: object): void {
    if (this.open.delete(stream)) this.changed(this.count);
  }
}
