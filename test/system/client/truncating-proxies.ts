/**
 * TCP proxies, one per worker, that truncate watch responses: the first before its first byte, and each
 * following one a byte later. The response to the client's retry is passed through intact.
 */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export class CuttingWays {
  urls: string[] = [];
  /** The number of responses truncated so far. */
  cuts = 0;
  /** Whether a response was complete before its cut, which means that every offset has been tested. */
  isOver = false;
  private state: 'whole' | 'toBeCut' | 'cut' = 'whole';
  private cutAt = -1;
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();

  static async to(workers: readonly string[]): Promise<CuttingWays> {
    const ways = new CuttingWays();
    for (const [way, url] of workers.entries()) {
      const server = createServer((client) => ways.pass(client, way, Number(new URL(url).port)));
      ways.servers.push(server);
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      ways.urls.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    }
    return ways;
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private pass(client: Socket, way: number, port: number): void {
    const worker = connect(port, '127.0.0.1');
    let leftBytes = Infinity;
    for (const socket of [client, worker]) {
      this.sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => [client, worker].forEach((end) => end.destroy()));
    }
    client.on('data', (request) => {
      leftBytes = request.includes('GET /v1/watch?') ? this.bytesOfNext(way) : Infinity;
      worker.write(request);
    });
    worker.on('data', (answer) => {
      const isCut = answer.length >= leftBytes;
      client.write(answer.subarray(0, leftBytes), () => isCut && client.destroy());
      leftBytes -= answer.length;
      if (isCut) Object.assign(this, { state: 'cut', cuts: this.cuts + 1, cutAt: way });
    });
  }

  /**
   * Returns how many bytes of the next response to forward. After a truncated one, a client switches workers.
   */
  private bytesOfNext(way: number): number {
    if (this.state === 'toBeCut' || (this.state === 'cut' && way === this.cutAt)) this.isOver = true;
    this.state = this.state === 'cut' || this.isOver ? 'whole' : 'toBeCut';
    return this.state === 'whole' ? Infinity : this.cuts;
  }
}
