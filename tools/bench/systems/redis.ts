/**
 * Runs Redis with one master and two replicas, all with `appendfsync always`. Each write is a pipelined SET
 * and WAIT for one replica.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { encodeCommand, RespConnection } from '../wire/resp-connection.js';
import type { ProcessGroup } from '../harness/process-group.js';
import type { Connection, System } from './system.js';

const host = '127.0.0.1';
const replicas = 2;
const waitTimeoutMs = 5_000;

export const redis: System = {
  name: 'redis',
  guarantees: {
    write: 'fsync on the master and one replica; a failover can lose it',
    read: 'served by the master; can be stale after a failover',
  },
  requires: { program: 'redis-server', installation: 'On Debian, run: apt install redis-server' },
  endpoints: ['redis'],
  async start(harness, port) {
    const directory = harness.path(this.name);
    const processes = harness.createProcessGroup();
    for (let member = 0; member <= replicas; member += 1) startMember(processes, directory, port, member);
    await processes.waitUntilReady('redis', async () => {
      const connection = await RespConnection.open(host, port);
      const [replication] = await connection.send(encodeCommand(['INFO', 'replication']), 1);
      connection.close();
      return (String(replication).match(/state=online/g) ?? []).length === replicas ? true : null;
    });
    return { processes, endpoints: [{ name: 'redis', connect: () => connect(port) }] };
  },
};

function startMember(processes: ProcessGroup, directory: string, port: number, member: number): void {
  const dataDirectory = path.join(directory, `r${member}`);
  mkdirSync(dataDirectory, { recursive: true });
  const args = [
    ...['--port', String(port + member), '--bind', host, '--dir', dataDirectory, '--save', ''],
    ...['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'],
    ...(member === 0 ? [] : ['--replicaof', `${host} ${port}`]),
  ];
  processes.start('redis-server', args, path.join(dataDirectory, 'log'));
}

async function connect(port: number): Promise<Connection> {
  const connection = await RespConnection.open(host, port);
  const wait = encodeCommand(['WAIT', '1', String(waitTimeoutMs)]);
  return {
    async put(key, value) {
      const batch = Buffer.concat([encodeCommand(['SET', key, value]), wait]);
      const [set, acknowledged] = await connection.send(batch, 2);
      if (set !== 'OK' || Number(acknowledged) < 1)
        throw new Error(`SET: ${String(set)}, WAIT: ${String(acknowledged)}`);
    },
    async get(key) {
      const [value] = await connection.send(encodeCommand(['GET', key]), 1);
      return value instanceof Buffer ? value : null;
    },
    close: () => connection.close(),
  };
}
