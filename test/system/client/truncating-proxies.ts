/**
 * TCP proxies, one per worker, that truncate watch responses: the first before its first byte, and each
 * following one a byte later. The response to the client's retry is passed through intact.
 */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export class TruncatingProxies {
  urls: string[] = [];
  /** The number of responses truncated so far. */
  cuts = 0;
  /** Whether a response was complete before its cut, which means that every offset has been tested. */
  isOver = false;
  private state: 'whole' | 'toBeCut' | 'cut' = 'whole';
  private cutAt = -1;
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();

  static async to(workers: readonly string[]): Promise<TruncatingProxies> {
    const proxies = new TruncatingProxies();
    for (const [index, url] of workers.entries()) {
      const server = createServer((client) => proxies.pass(client, index, Number(new URL(url).port)));
      proxies.servers.push(server);
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      proxies.urls.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    }
    return proxies;
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private pass(client: Socket, index: number, port: number): void {
    const worker = connect(port, '127.0.0.1');
    let leftBytes = Infinity;
    for (const socket of [client, worker]) {
      this.sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => [client, worker].forEach((end) => end.destroy()));
    }
    client.on('data', (request) => {
      leftBytes = request.includes('GET /v1/watch?') ? this.bytesOfNext(index) : Infinity;
      worker.write(request);
    });
    worker.on('data', (response: Buffer) => {
      const isCut = response.length >= leftBytes;
      client.write(response.subarray(0, leftBytes), () => isCut && client.destroy());
      leftBytes -= response.length;
      if (isCut) Object.assign(this, { state: 'cut', cuts: this.cuts + 1, cutAt: index });
    });
  }

  /**
   * Returns how many bytes of the next response to forward. After a truncated one, a client switches workers.
   */
  private bytesOfNext(index: number): number {
    if (this.state === 'toBeCut' || (this.state === 'cut' && index === this.cutAt)) this.isOver = true;
    this.state = this.state === 'cut' || this.isOver ? 'whole' : 'toBeCut';
    return this.state === 'whole' ? Infinity : this.cuts;
  }
}
