/**
 * Serves the status page from a fixed cluster snapshot, without a cluster, for tests and manual inspection.
 */
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';
import type { ClusterSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';
import type { SnapshotDelta } from '../../../core/status-snapshot/snapshot-delta.js';
import {
  statusPageAssets,
  statusPagePaths,
  eventStreamPath,
} from '../../../operator/status-page/page-routes.js';
import { serveStaticAssets } from '../../../platform/http/static-routes.js';

const beatMs = 3_000;

export class SnapshotServer {
  private readonly viewers = new Set<ServerResponse>();
  private readonly beat: NodeJS.Timeout;

  private constructor(
    private readonly server: Server,
    private snapshot: ClusterSnapshot,
  ) {
    this.beat = setInterval(() => this.change({}), beatMs);
  }

  static async start(snapshot: ClusterSnapshot): Promise<SnapshotServer> {
    const app = express();
    const server = createServer(app);
    const exampleSnapshots = new SnapshotServer(server, snapshot);
    app.get(eventStreamPath, (_request, response) => {
      response.writeHead(200, { 'Content-Type': 'text/event-stream' });
      exampleSnapshots.viewers.add(response);
      response.on('close', () => exampleSnapshots.viewers.delete(response));
      response.write(message('state', exampleSnapshots.snapshot));
    });
    serveStaticAssets(app, statusPagePaths, statusPageAssets);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return exampleSnapshots;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/`;
  }

  show(snapshot: ClusterSnapshot): void {
    this.snapshot = snapshot;
    this.broadcast('state', snapshot);
  }

  change(delta: Omit<SnapshotDelta, 'at'>): void {
    this.broadcast('change', { at: Date.now(), ...delta });
  }

  stop(): void {
    clearInterval(this.beat);
    this.server.closeAllConnections();
    this.server.close();
  }

  private broadcast(event: string, data: unknown): void {
    for (const viewer of this.viewers) viewer.write(message(event, data));
  }
}

function message(event: string, data: unknown): string {
  return `id: 1\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
}
