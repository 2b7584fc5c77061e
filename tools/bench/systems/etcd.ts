/**
 * Runs a three-member etcd cluster, accessed over gRPC.
 *
 * The `etcd` endpoint is the fastest way to use etcd: all clients share a few connections to the leader, which
 * avoids forwarding and saves much CPU time. The `etcd-any` endpoint models independent applications: one
 * connection per client, to an arbitrary member.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { roundRobin, times } from '../harness/indexing.js';
import { decodePutRevision, decodeRangeValue, encodePut, encodeRange } from '../wire/etcd-messages.js';
import { GrpcConnection } from '../wire/grpc-connection.js';
import type { Connection, Endpoint, System } from './system.js';

export const host = '127.0.0.1';
const members = [0, 1, 2];
/** Number of connections to the leader that all clients share. */
export const sharedConnections = 4;
const installation =
  'Download etcd 3.6 or later from https://github.com/etcd-io/etcd/releases and add it to the PATH.';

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
  requires: { program: 'etcd', installation },
  endpoints: ['etcd', 'etcd-any'],
  async start(harness, port) {
    const directory = harness.path(this.name);
    mkdirSync(directory);
    const processes = harness.createProcessGroup('SIGKILL');
    const urls = clientUrls(port);
    // etcd 3.4 requires this variable on architectures that are not tested upstream.
    const env = process.arch === 'x64' ? {} : { ETCD_UNSUPPORTED_ARCH: process.arch };
    for (const member of members) {
      const data = path.join(directory, `m${member}`);
      processes.start(
        'etcd',
        [...memberArguments(urls, member, data), '--log-level', 'error'],
        `${data}.log`,
        env,
      );
    }
    const leader = clientPort(port, await processes.waitUntilReady('etcd', () => findLeader(urls)));
    return { processes, endpoints: [await sharedGrpc(leader), dedicatedGrpc(clientPorts(port))] };
  },
};

/**
 * Returns the name of an etcd version for a report. Versions before 3.6 are slower, which would flatter Kvorum.
 *
 * @param version - The installed version, or null if etcd is not installed.
 * @param allowOld - The value of `--allow-old-etcd`, if the scenario has that option.
 * @throws If etcd is not installed, or if it is outdated and `allowOld` is not true.
 */
export function describeEtcd(version: string | null, allowOld?: boolean): string {
  if (version === null) throw new Error(`etcd is not installed. ${installation}`);
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 3 || (major === 3 && minor >= 6)) return `etcd ${version}`;
  if (allowOld === true) return `etcd ${version} (OUTDATED: the targets apply to 3.6 or later)`;
  const override = allowOld === false ? ' To use it anyway, pass --allow-old-etcd.' : '';
  throw new Error(`etcd ${version} is too old. ${installation}${override}`);
}

export function clientUrls(port: number): URL[] {
  return clientPorts(port).map((member) => new URL(`http://${host}:${member}`));
}

export function clientPorts(port: number): number[] {
  return members.map((member) => clientPort(port, member));
}

function clientPort(port: number, member: number): number {
  return port + 2 * member;
}

/** Returns the arguments of the member that serves `urls[member]`. Its peer port follows its client port. */
export function memberArguments(urls: readonly URL[], member: number, dataDirectory: string): string[] {
  const peers = urls.map(({ hostname, port }) => `http://${hostname}:${Number(port) + 1}`);
  const [client, peer] = [roundRobin(urls, member).origin, roundRobin(peers, member)];
  return [
    ...['--name', `m${member}`, '--data-dir', dataDirectory],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--initial-cluster', peers.map((url, index) => `m${index}=${url}`).join(',')],
    ...['--initial-cluster-state', 'new', '--logger', 'zap'],
    // The history is not compacted, which spares etcd that work but would exceed the default quota of 2 GiB.
    ...['--quota-backend-bytes', String(8 * 2 ** 30)],
  ];
}

/** Returns the leader's index in `urls`, or null if the members do not yet agree on a leader. */
export async function findLeader(urls: readonly URL[]): Promise<number | null> {
  const statuses: MemberStatus[] = [];
  for (const url of urls) {
    const response = await fetch(new URL('/v3/maintenance/status', url), { method: 'POST', body: '{}' });
    statuses.push((await response.json()) as MemberStatus);
  }
  const leader = statuses[0]?.leader ?? '0';
  if (leader === '0' || statuses.some((status) => status.leader !== leader)) return null;
  const index = statuses.findIndex(({ header }) => header.member_id === leader);
  return index < 0 ? null : index;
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
