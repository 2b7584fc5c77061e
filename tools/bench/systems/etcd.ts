/**
 * Runs a three-member etcd cluster with default settings, accessed over gRPC and through the JSON gateway.
 *
 * Each protocol has two endpoints. The optimal one connects to the leader, which avoids forwarding, and with
 * gRPC shares a few connections, which saves much CPU time. The `-any` endpoint models independent
 * applications: one connection per client, to an arbitrary member.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { roundRobin, times } from '../harness/indexing.js';
import type { ProcessGroup } from '../harness/process-group.js';
import { decodePutRevision, decodeRangeValue, encodePut, encodeRange } from '../wire/etcd-messages.js';
import { GrpcConnection } from '../wire/grpc-connection.js';
import { HttpConnection } from '../wire/http-connection.js';
import type { Connection, Endpoint, System } from './system.js';

export const host = '127.0.0.1';
const members = [0, 1, 2];
const sharedConnections = 4;

interface MemberStatus {
  header: { member_id: string };
  leader?: string;
}

export const etcd: System = {
  name: 'etcd',
  guarantees: {
    write: 'fsync on 2 of 3 members; survives the loss of any one member',
    read: 'linearizable (read index)',
  },
  requires: { program: 'etcd', debianPackage: 'etcd-server' },
  endpoints: ['etcd', 'etcd-any', 'etcd-json', 'etcd-json-any'],
  async start(harness, port) {
    const directory = harness.path(this.name);
    mkdirSync(directory);
    const processes = harness.createProcessGroup('SIGKILL');
    for (const member of members) startMember(processes, directory, port, member);
    const leader = await processes.waitUntilReady('etcd', () => leaderPort(port));
    const all = clientPorts(port);
    const gateways = [gateway('etcd-json', [leader]), gateway('etcd-json-any', all)];
    return { processes, endpoints: [await sharedGrpc(leader), dedicatedGrpc(all), ...gateways] };
  },
};

export function clientPorts(port: number): number[] {
  return members.map((member) => clientPort(port, member));
}

function clientPort(port: number, member: number): number {
  return port + 2 * member;
}

function startMember(processes: ProcessGroup, directory: string, port: number, member: number): void {
  const url = (offset: number) => `http://${host}:${offset}`;
  const peer = (of: number) => url(clientPort(port, of) + 1);
  const client = url(clientPort(port, member));
  const args = [
    ...['--name', `m${member}`, '--data-dir', path.join(directory, `m${member}`)],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer(member), '--initial-advertise-peer-urls', peer(member)],
    ...['--initial-cluster', members.map((of) => `m${of}=${peer(of)}`).join(',')],
    ...['--initial-cluster-state', 'new', '--logger', 'zap', '--log-level', 'error'],
  ];
  // etcd 3.4 requires this variable on architectures that are not tested upstream.
  const env = process.arch === 'x64' ? {} : { ETCD_UNSUPPORTED_ARCH: process.arch };
  processes.start('etcd', args, path.join(directory, `m${member}.log`), env);
}

/** Returns the leader's client port, or null if the members do not yet agree on a leader. */
async function leaderPort(port: number): Promise<number | null> {
  const statuses: MemberStatus[] = [];
  for (const member of members) {
    const response = await fetch(`http://${host}:${clientPort(port, member)}/v3/maintenance/status`, {
      method: 'POST',
      body: '{}',
    });
    statuses.push((await response.json()) as MemberStatus);
  }
  const leader = statuses[0]?.leader ?? '0';
  if (leader === '0' || statuses.some((status) => status.leader !== leader)) return null;
  const index = statuses.findIndex(({ header }) => header.member_id === leader);
  return index < 0 ? null : clientPort(port, index);
}

async function sharedGrpc(port: number): Promise<Endpoint> {
  const opened = await Promise.all(times(sharedConnections, () => GrpcConnection.open(host, port)));
  // A client must not close a connection that other clients use.
  const connections = opened.map((connection) => ({ ...grpcKeyValue(connection), close: () => undefined }));
  return { name: 'etcd', connect: (client) => Promise.resolve(roundRobin(connections, client)) };
}

function dedicatedGrpc(ports: readonly number[]): Endpoint {
  return {
    name: 'etcd-any',
    connect: async (client) => grpcKeyValue(await GrpcConnection.open(host, roundRobin(ports, client))),
  };
}

/** Implements `Connection` over gRPC. */
export function grpcKeyValue(connection: GrpcConnection): Connection {
  return {
    async put(key, value) {
      decodePutRevision(await connection.call('/etcdserverpb.KV/Put', encodePut(Buffer.from(key), value)));
    },
    async get(key) {
      return decodeRangeValue(await connection.call('/etcdserverpb.KV/Range', encodeRange(Buffer.from(key))));
    },
    close: () => connection.close(),
  };
}

function gateway(name: string, ports: readonly number[]): Endpoint {
  return {
    name,
    async connect(client) {
      const connection = await HttpConnection.open(new URL(`http://${host}:${roundRobin(ports, client)}`));
      return gatewayKeyValue(connection);
    },
  };
}

function gatewayKeyValue(connection: HttpConnection): Connection {
  const post = async (endpoint: string, message: object) => {
    const body = Buffer.from(JSON.stringify(message));
    const response = await connection.request('POST', `/v3/kv/${endpoint}`, body);
    if (response.status !== 200)
      throw new Error(`${endpoint} returned ${response.status}: ${response.body.toString()}`);
    return response.body;
  };
  const base64 = (key: string) => Buffer.from(key).toString('base64');
  return {
    async put(key, value) {
      await post('put', { key: base64(key), value: value.toString('base64') });
    },
    async get(key) {
      const response = JSON.parse((await post('range', { key: base64(key) })).toString()) as {
        kvs?: { value?: string }[];
      };
      const [found] = response.kvs ?? [];
      return found === undefined ? null : Buffer.from(found.value ?? '', 'base64');
    },
    close: () => connection.close(),
  };
}
