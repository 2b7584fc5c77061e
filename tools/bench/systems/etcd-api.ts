/** Multi-key, watch and TTL operations for etcd. Uses gRPC, because the JSON gateway doubles etcd's cost. */
import { roundRobin, times } from '../harness/indexing.js';
import type { ProcessGroup } from '../harness/process-group.js';
import * as messages from '../wire/etcd-messages.js';
import { GrpcConnection, type GrpcStream } from '../wire/grpc-connection.js';
import { clientPorts, clientUrls, findLeader, grpcKeyValue, host, sharedConnections } from './etcd.js';
import type { Api, ApiConnection } from './system.js';

const rpcPath = (method: string) => `/etcdserverpb.${method}`;

/** etcd accepts 128 operations in a transaction by default. */
const keysPerTransaction = 125;

/**
 * Returns the two ways of connecting to etcd: one connection per client to any member, and a few shared
 * connections to the leader. Watches always have their own connection to any member.
 *
 * @param port - The first port of the running etcd cluster.
 */
export function etcdApis(processes: ProcessGroup, port: number): { anyMember: Api; leader: Api } {
  const leaseByKey = new Map<string, number>();
  const open = (client: number) => GrpcConnection.open(host, roundRobin(clientPorts(port), client));
  const anyMember = dedicatedApi(processes, open, leaseByKey);
  const openShared = async () => {
    const leader = await processes.waitUntilReady('etcd', () => findLeader(clientUrls(port)));
    return Promise.all(times(sharedConnections, () => open(leader)));
  };
  // The connections close with their last client, so that each measurement finds the current leader.
  let shared: Promise<GrpcConnection[]>;
  let clients = 0;
  const connect = async (client: number) => {
    if (clients++ === 0) shared = openShared();
    const connections = await shared;
    const close = () => {
      if (--clients === 0) for (const connection of connections) connection.close();
    };
    return { ...apiConnection(roundRobin(connections, client), leaseByKey), close };
  };
  return { anyMember, leader: { ...anyMember, name: 'etcd leader', connect } };
}

function dedicatedApi(
  processes: ProcessGroup,
  open: (client: number) => Promise<GrpcConnection>,
  leaseByKey: Map<string, number>,
): Api {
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
  const putTransaction = async (keys: readonly string[], value: Buffer) => {
    if (!messages.hasSucceeded(await call('KV/Txn', messages.encodePuts(keys, value))))
      throw new Error('the transaction did not succeed');
  };
  return {
    ...grpcKeyValue(connection),
    async putBatch(keys, value) {
      await Promise.all(keys.map((key) => call('KV/Put', messages.encodePut(Buffer.from(key), value))));
    },
    putTransaction,
    async load(keys, value) {
      for (let from = 0; from < keys.length; from += keysPerTransaction)
        await putTransaction(keys.slice(from, from + keysPerTransaction), value);
    },
    async scan(start, end, limit) {
      return messages.countRows(await call('KV/Range', messages.encodeList(start, end, limit, false)));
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
