/**
 * Entry point of the watch subsystem. Wires up local watchers and serves change requests from other workers.
 */
import {
  changesResponseCodec,
  changesRequestCodec,
} from '../../../core/protocol/messages/change-feed-message.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import type { Watch, WatchRequest, WatchSink } from '../../ports.js';
import { ChangeFeedServer } from './change-feed-server.js';
import { changesRpcKind, type ChangeFeedOptions } from './change-feed.js';
import { WatchHub } from './watch-hub.js';

export class WatchService {
  private readonly server: ChangeFeedServer;
  private readonly hub: WatchHub;

  constructor(options: Omit<ChangeFeedOptions, 'server'>) {
    const { local, clock, defer, rpc } = options;
    this.server = new ChangeFeedServer(local, clock, defer);
    this.hub = new WatchHub({ ...options, server: this.server });
    rpc.register(changesRpcKind, (body, respond) =>
      this.server.serve(decode(changesRequestCodec, body), (parts) =>
        respond(encode(changesResponseCodec, { parts, ringVersion: local.ring()?.version ?? 0 })),
      ),
    );
  }

  get size(): number {
    return this.hub.size;
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    return this.hub.watch(request, sink);
  }

  ringChanged(): void {
    this.hub.ringChanged();
  }

  tick(): void {
    this.server.tick();
    this.hub.tick();
  }
}
