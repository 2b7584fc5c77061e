/** Accounts buffered bytes to clients, so that one client that fills a memory limit does not lock out the others. */

/** A client is light while it uses less than this fraction of the limit. */
const lightFraction = 1 / 16;

export class ClientMemory {
  /** Bytes in use by all clients. */
  total = 0;
  private readonly byClient = new Map<string, number>();

  /** @param reserveBytes - Memory above `bytesMax` that only light clients may use. */
  constructor(
    private readonly bytesMax: number,
    private readonly reserveBytes: number,
  ) {}

  /** Returns the limit for {@link total} that applies to `client`. */
  limitFor(client: string): number {
    const isLight = this.isLight(this.byClient.get(client) ?? 0);
    return this.bytesMax + (isLight ? this.reserveBytes : 0);
  }

  /** Returns whether `bytes` is only a small part of the limit. */
  isLight(bytes: number): boolean {
    return bytes < this.bytesMax * lightFraction;
  }

  /** Charges `bytes` to `client`, or releases them if the number is negative. */
  add(client: string, bytes: number): void {
    const used = (this.byClient.get(client) ?? 0) + bytes;
    this.total += bytes;
    if (used > 0) this.byClient.set(client, used);
    else this.byClient.delete(client);
  }
}
