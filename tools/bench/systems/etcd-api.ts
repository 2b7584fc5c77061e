/** Multi-key, watch and TTL operations for etcd. Uses gRPC, because the JSON gateway doubles etcd's cost. */
import { roundRobin } from '../harness/indexing.js';
import type { ProcessGroup } from '../harness/process-group.js';
import * as messages from '../wire/etcd-messages.js';
import { GrpcConnection, type GrpcStream } from '../wire/grpc-connection.js';
import { clientPorts, grpcKeyValue, host } from './etcd.js';
import type { Api, ApiConnection } from './system.js';

const rpcPath = (method: string) => `/etcdserverpb.${method}`;

/** @param port - The first port of the running etcd cluster. */
export function etcdApi(processes: ProcessGroup, port: number): Api {
  const leaseByKey = new Map<string, number>();
  const open = (client: number) => GrpcConnection.open(host, roundRobin(clientPorts(port), client));
  return {
    name: 'etcd',
    processes,
    connect: async (client) => apiConnection(await open(client), leaseByKey),
    async watch(client, { key, isPrefix }, onEvents) {
      const connection = await open(client);
      await new Promise<void>((resolve, reject) => {
        const onMessage = (message: Buffer) => {
          const { isCreated, events } = messages.decodeWatchResponse(message);
          if (isCreated) resolve();
          if (events > 0) onEvents(events);
        };
        const onEnd = (error: Error | null) => reject(error ?? new Error('the watch stream closed'));
        const stream = connection.stream(rpcPath('Watch/Watch'), onMessage, onEnd);
        stream.send(messages.encodeWatch(key, isPrefix ? messages.prefixRangeEnd(key) : ''));
      });
      return connection;
    },
  };
}

/** @param leaseByKey - IDs of the leases that have been granted, shared by all connections. */
function apiConnection(connection: GrpcConnection, leaseByKey: Map<string, number>): ApiConnection {
  const call = (method: string, message: Buffer) => connection.call(rpcPath(method), message);
  const keepAlive = new KeepAliveStream(connection);
  return {
    ...grpcKeyValue(connection),
    async putBatch(keys, value) {
      await Promise.all(keys.map((key) => call('KV/Put', messages.encodePut(Buffer.from(key), value))));
    },
    async putTransaction(keys, value) {
      if (!messages.hasSucceeded(await call('KV/Txn', messages.encodePuts(keys, value))))
        throw new Error('the transaction did not succeed');
    },
    async list(prefix, after, limit) {
      const request = messages.encodeList(`${after}\0`, messages.prefixRangeEnd(prefix), limit);
      return messages.countRows(await call('KV/Range', request));
    },
    async putWithTtl(key, value, ttlSeconds) {
      const lease = leaseByKey.get(key) ?? leaseByKey.size + 1;
      if (!leaseByKey.has(key)) {
        leaseByKey.set(key, lease);
        await call('Lease/LeaseGrant', messages.encodeGrant(lease, ttlSeconds));
      }
      await call('KV/Put', messages.encodeLeasedPut(key, value, lease));
    },
    renew: (keys) => keepAlive.renew(keys.map((key) => leaseByKey.get(key) ?? 0)),
  };
}

/** Sends lease keepalives over one long-lived stream, as the official etcd clients do. */
class KeepAliveStream {
  private stream: GrpcStream | null = null;
  private pending: { responses: number; resolve: () => void; reject: (error: Error) => void } | null = null;

  constructor(private readonly connection: GrpcConnection) {}

  /** Renews the leases and resolves when all responses have arrived. */
  renew(leases: readonly number[]): Promise<void> {
    this.stream ??= this.connection.stream(
      rpcPath('Lease/LeaseKeepAlive'),
      (message) => {
        if (!messages.isKeptAlive(message)) this.pending?.reject(new Error('a lease has expired'));
        else if (this.pending !== null && --this.pending.responses === 0) this.pending.resolve();
      },
      (error) => {
        this.stream = null;
        this.pending?.reject(error ?? new Error('the keepalive stream closed'));
      },
    );
    const { stream } = this;
    return new Promise((resolve, reject) => {
      this.pending = { responses: leases.length, resolve, reject };
      for (const lease of leases) stream.send(messages.encodeKeepAlive(lease));
    });
  }
}
