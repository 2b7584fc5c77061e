/** Emulated hosts on a bridge. Each runs one process, with its own network namespace and a faultable disk. */
import { execFile, type ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { ProcessGroup } from '../harness/process-group.js';

/** A sender or receiver of packets. `name` is its network namespace, if that differs from this process's. */
export interface NetworkNode {
  ip: string;
  name?: string;
}

/** Selects the system calls that `Host.setDiskFault` affects. */
export type DiskCalls = [kind: 'sync' | 'read' | 'write', pathPart: string];

export interface TestBedOptions {
  /** Path of the compiled `disk-fault.c`. */
  diskFaultProgram: string;
  /** Mount point for the data of all hosts. */
  dataDirectory: string;
  logDirectory: string;
  port: number;
}

export const clientNode: NetworkNode = { ip: '10.77.1.1' };
/** Source address of health checks, which network faults do not affect. */
export const kubeletIp = '10.77.1.2';
const restartDelayMs = 1_000;

const run = promisify(execFile);
const shell = (script: string, ...args: string[]) => run('sh', ['-ec', script, 'sh', ...args]);

export class TestBed {
  readonly processes = new ProcessGroup('SIGKILL');
  readonly hosts: Host[] = [];

  private constructor(
    readonly options: TestBedOptions,
    readonly diskCalls: DiskCalls,
  ) {}

  /** Creates the bridge and the file system. There is no teardown: they end with this process's namespaces. */
  static async create(options: TestBedOptions, diskCalls: DiskCalls = ['sync', '/']): Promise<TestBed> {
    if (process.pid !== 1)
      throw new Error('the test bed requires private namespaces; run npm run bench -- faults');
    await shell(
      `mkdir -p "$1" /run/netns; mount -t tmpfs none "$1"; mount -t tmpfs none /run/netns
       ip link set dev lo up; ip link add name br0 address 02:00:00:00:00:01 up type bridge
       ip addr add ${clientNode.ip}/16 dev br0; ip addr add ${kubeletIp}/16 dev br0`,
      options.dataDirectory,
    );
    return new TestBed(options, diskCalls);
  }

  async addHost(name: string): Promise<Host> {
    const host = new Host(this, name, `10.77.0.${this.hosts.length + 1}`);
    this.hosts.push(host);
    // Without segmentation offload, the packet filter sees packets of their real size.
    await shell(
      `ip netns add ${name}; ip link add name ${name} type veth peer name eth0 netns ${name}
       ip link set dev ${name} master br0 up; ip -n ${name} addr add ${host.ip}/16 dev eth0
       ip -n ${name} link set dev eth0 gso_max_segs 1 up; ip -n ${name} link set dev lo up`,
    );
    return host;
  }
}

export class Host {
  readonly url: URL;
  readonly dataDirectory: string;
  readonly logFile: string;
  /** Whether the readiness probe passes. */
  isReady = false;
  /** Whether the operator has marked the pod as not ready. */
  isMarked = false;
  private readonly controlFile: string;
  private child: ChildProcess | null = null;

  constructor(
    private readonly bed: TestBed,
    readonly name: string,
    readonly ip: string,
  ) {
    this.url = new URL(`http://${ip}:${bed.options.port}`);
    this.dataDirectory = path.join(bed.options.dataDirectory, name);
    this.logFile = path.join(bed.options.logDirectory, `${name}.log`);
    this.controlFile = `${this.dataDirectory}.control`;
    writeFileSync(this.controlFile, new Int32Array(2));
    writeFileSync(this.logFile, '');
  }

  /** Starts the process, and restarts it whenever it exits. */
  start(command: readonly string[]): void {
    const { processes, options, diskCalls } = this.bed;
    const wrapper = ['netns', 'exec', this.name, options.diskFaultProgram, this.controlFile, ...diskCalls];
    this.child = processes.start('ip', [...wrapper, ...command], this.logFile).once('exit', () => {
      this.isReady = false;
      if (this.child !== null) setTimeout(() => this.start(command), restartDelayMs);
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  /** Kills the process without restarting it. */
  stop(): void {
    this.signal('SIGKILL');
    this.child = null;
  }

  /** Applies a delay in milliseconds, or a negated errno, to the test bed's `diskCalls`. */
  setDiskFault(effect: number): void {
    writeFileSync(this.controlFile, Int32Array.of(effect), { flag: 'r+' });
  }

  /** Returns whether a disk fault is set but has not affected any system call. */
  hasUnusedDiskFault(): boolean {
    const control = readFileSync(this.controlFile);
    return control.readInt32LE(0) !== 0 && control.readInt32LE(4) === 0;
  }
}

/** Drops the packets that match an nftables expression at the receiver, so that the sender gets no error. */
export function drop(senders: NetworkNode[], receivers: NetworkNode[], match = ''): Promise<unknown> {
  const rule = (to: string) =>
    `ip saddr { ${senders.map(({ ip }) => ip).join()} } ip daddr ${to} ${match} drop`;
  return Promise.all(
    receivers.map((node) =>
      nft(node, `table ip fault { chain in { type filter hook input priority 0; ${rule(node.ip)}; }; }`),
    ),
  );
}

/** Drops packets in both directions. */
export function cut(node: NetworkNode, others: NetworkNode[], match = ''): Promise<unknown> {
  return Promise.all([drop(others, [node], match), drop([node], others, match)]);
}

/** Removes the rules that `cut` has added. */
export function reconnect(node: NetworkNode, others: NetworkNode[]): Promise<unknown> {
  return Promise.all([node, ...others].map((receiver) => nft(receiver, 'delete table ip fault')));
}

function nft({ name }: NetworkNode, command: string): Promise<unknown> {
  return name === undefined ? run('nft', [command]) : run('ip', ['netns', 'exec', name, 'nft', command]);
}
