/**
 * The entry point for all data requests on a worker. It combines the coordinator for single keys with
 * listings, version history, watches and key expiry, and routes the peer messages that they exchange.
 */
import type { HistoryQuery, HistoryResult } from '../../../core/protocol/messages/history-message.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import type {
  ReadOperation,
  WriteOperation,
  ReadCallback,
  WriteCallback,
} from '../../../core/protocol/model/operation.js';
import type { ChecksumFunction } from '../../../core/protocol/wire/log-entry.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import type { KvBackend, Watch, WatchRequest, WatchSink } from '../../ports.js';
import { ExpirySweeper } from '../expiry/expiry-sweeper.js';
import { HistoryService } from '../history/history-service.js';
import { EventLoopBudget } from '../event-loop-budget.js';
import type { CoordinatorRequestStats, CoordinatorOptions } from './coordinator-options.js';
import { Coordinator } from './coordinator.js';
import { PeerRpc } from './peer-rpc.js';
import { RangeScanService } from './ranges/range-scan.js';
import { ChangeFeedServer } from '../watch/change-feed-server.js';
import { WatchHub, type WatchHubOptions } from '../watch/watch-hub.js';

export interface GatewayOptions extends CoordinatorOptions, Pick<WatchHubOptions, 'nextSlice'> {
  /** Runs a function once, at the end of the current event loop iteration. */
  defer: (run: () => void) => void;
  checksum: ChecksumFunction;
}

export class Gateway implements KvBackend {
  private readonly coordinator: Coordinator;
  private readonly expiry: ExpirySweeper;
  private readonly rpc: PeerRpc;
  private readonly listings: RangeScanService;
  private readonly changeServer: ChangeFeedServer;
  private readonly watches: WatchHub;
  private readonly histories: HistoryService;

  constructor(private readonly options: GatewayOptions) {
    const { id, clock, local, isConnected, limits, defer, nextSlice, checksum, memory } = options;
    this.expiry = new ExpirySweeper(id, clock, local);
    this.coordinator = new Coordinator(options);
    this.rpc = new PeerRpc(options);
    const budget = new EventLoopBudget(thresholds.listingCostPerIteration, defer);
    const shared = { id, clock, local, isConnected, rpc: this.rpc };
    this.listings = new RangeScanService({ ...shared, budget }, limits);
    this.histories = new HistoryService(shared, limits);
    this.changeServer = new ChangeFeedServer(local, clock, defer);
    this.changeServer.servePeers(this.rpc);
    this.watches = new WatchHub({ ...shared, memory, checksum, defer, nextSlice, server: this.changeServer });
  }

  get counts(): CoordinatorRequestStats {
    return this.coordinator.counts;
  }

  get isIdle(): boolean {
    return this.counts.inFlight === 0 && this.listings.isIdle && this.histories.isIdle;
  }

  write(operation: WriteOperation, done: WriteCallback): void {
    this.coordinator.write(operation, done);
  }

  read(operation: ReadOperation, done: ReadCallback): void {
    this.coordinator.read(operation, done);
  }

  list(query: RangeQuery, done: (result: RangeResult) => void): void {
    this.listings.list(query, done);
  }

  history(query: HistoryQuery, done: (result: HistoryResult) => void): void {
    this.histories.read(query, done);
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    return this.watches.watch(request, sink);
  }

  ring(): RingRecord | null {
    return this.options.local.ring();
  }

  /** Number of open watches. */
  get watchCount(): number {
    return this.watches.size;
  }

  peerMessage(from: WorkerId, message: PeerMessage): void {
    if (message.type === 'rpcRequest' || message.type === 'rpcResponse') this.rpc.peerMessage(from, message);
    else this.coordinator.peerMessage(from, message);
  }

  peerConnected(peer: WorkerId): void {
    this.coordinator.peerConnected(peer);
    this.expiry.clockCheckpoints.expedite();
    this.listings.retry();
  }

  peerDisconnected(peer: WorkerId): void {
    this.coordinator.peerDisconnected(peer);
    this.rpc.peerDisconnected(peer);
  }

  ringChanged(): void {
    this.coordinator.ringChanged();
    this.expiry.ringChanged();
    this.listings.retry();
    this.watches.ringChanged();
  }

  /**
   * Writes the current time to the replication log of each partition that this worker leads and that has keys
   * with a TTL. Called just before a backup fixes its end point. A restore computes the remaining TTLs from
   * the last time recorded in the log, so that time must be recent.
   */
  checkpointClocks(): void {
    this.expiry.clockCheckpoints.writeAll();
  }

  tick(): void {
    this.coordinator.tick();
    this.expiry.tick();
    this.rpc.tick();
    this.listings.tick();
    this.histories.tick();
    this.changeServer.tick();
    this.watches.tick();
  }
}
