/** Benchmark adapter for etcd. Uses native gRPC, because the JSON gateway would double etcd's cost. */
import { clientPorts, grpcKeys, host } from '../systems/etcd.js';
import {
  countRows,
  encodeGrant,
  encodeKeepAlive,
  encodeLeasedPut,
  encodePage,
  encodePuts,
  encodeWatch,
  hasSucceeded,
  isKeptAlive,
  watchNews,
} from '../wire/etcd-call-messages.js';
import { encodePut } from '../wire/etcd-messages.js';
import { GrpcConnection } from '../wire/grpc-connection.js';
import type { ProcessGroup } from '../systems/process-group.js';
import { endOfPrefix, turnOf } from './subject.js';
import type { Caller, Subject } from './subject.js';

const service = (name: string) => `/etcdserverpb.${name}`;
const holdSeconds = 600;

export function etcdSubject(processes: ProcessGroup, port: number): Subject {
  const ports = clientPorts(port);
  const made = new Map<string, number>();
  const open = (client: number) => GrpcConnection.open(host, turnOf(ports, client));
  return {
    name: 'etcd',
    hasToWarmUp: false,
    processes,
    connect: async (client) => callerOf(await open(client), made),
    async watch(client, { text, isPrefix }, told) {
      const connection = await open(client);
      await new Promise<void>((resolve, reject) => {
        const take = (message: Buffer) => {
          const { isCreated, events } = watchNews(message);
          if (isCreated) resolve();
          if (events > 0) told(events);
        };
        const ended = (error: Error | null) => reject(error ?? new Error('the watch has ended'));
        const stream = connection.stream(service('Watch/Watch'), take, ended);
        stream.send(encodeWatch(text, isPrefix ? endOfPrefix(text) : ''));
      });
      return connection;
    },
  };
}

/** Creates a `Caller`. `made` maps keys to the IDs of leases that have already been granted. */
function callerOf(connection: GrpcConnection, made: Map<string, number>): Caller {
  const held: string[] = [];
  const leaseOf = (key: string) => made.get(key) ?? 0;
  const call = (method: string, message: Buffer) => connection.call(service(method), message);
  const renewals = new Renewals(connection);
  return {
    ...grpcKeys(connection),
    close: () => connection.close(),
    async putEach(keys, value) {
      await Promise.all(keys.map((key) => call('KV/Put', encodePut(Buffer.from(key), value))));
    },
    async putTogether(keys, value) {
      if (!hasSucceeded(await call('KV/Txn', encodePuts(keys, value))))
        throw new Error('a Txn did not succeed');
    },
    async page(prefix, after, limit) {
      return countRows(await call('KV/Range', encodePage(`${after}\0`, endOfPrefix(prefix), limit)));
    },
    async hold(keys) {
      held.push(...keys);
      for (const key of keys.filter((one) => !made.has(one))) {
        const lease = made.size + 1;
        made.set(key, lease);
        await call('Lease/LeaseGrant', encodeGrant(lease, holdSeconds));
        await call('KV/Put', encodeLeasedPut(key, Buffer.from('held'), lease));
      }
    },
    renew: (key) => renewals.send([leaseOf(key)]),
    renewAll: () => renewals.send(held.map(leaseOf)),
  };
}

/** Sends lease keepalives over one long-lived stream, as the official etcd clients do. */
class Renewals {
  private stream: ReturnType<GrpcConnection['stream']> | null = null;
  private missing = 0;
  private done: { resolve: () => void; reject: (error: Error) => void } | null = null;

  constructor(private readonly connection: GrpcConnection) {}

  /** Renews the leases and resolves when all responses have arrived. */
  send(ids: readonly number[]): Promise<void> {
    this.stream ??= this.connection.stream(
      service('Lease/LeaseKeepAlive'),
      (message) => this.take(message),
      (error) => this.done?.reject(error ?? new Error('the stream of renewals has ended')),
    );
    const { stream } = this;
    return new Promise((resolve, reject) => {
      this.missing = ids.length;
      this.done = { resolve, reject };
      for (const id of ids) stream.send(encodeKeepAlive(id));
    });
  }

  private take(message: Buffer): void {
    this.missing -= 1;
    if (!isKeptAlive(message)) this.done?.reject(new Error('a lease has ended'));
    else if (this.missing === 0) this.done?.resolve();
  }
}
