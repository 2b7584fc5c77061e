/** The faults of the `faults` scenario, by name. A fault lasts until its trial ends. */
import { constants } from 'node:os';
import { sleep } from '../harness/timing.js';
import { cut, drop, reconnect, type DiskCalls, type Host, type NetworkNode } from './test-bed.js';

interface Targets {
  /** A Kvorum worker, or the etcd leader. */
  victim: Host;
  /** The other workers or members. */
  peers: Host[];
  /** The Kvorum controller, whose disk holds the ring store. */
  controller?: Host;
  /** The peers, the controller and the clients. */
  others: NetworkNode[];
}

export interface Fault {
  title: string;
  /** Applies the fault. A periodic fault returns a promise that never resolves. */
  inject: (targets: Targets) => unknown;
  diskCalls?: DiskCalls;
  valueBytes?: number;
  /** Whether all workers are equally healthy. The target is then that none is degraded. */
  isControl?: boolean;
}

const stallMs = 1e9;
const largePackets = 'meta length > 1400';

export const singleFaults = {
  crash: { title: 'Crash', inject: ({ victim }) => victim.stop() },
  'crash-loop': {
    title: 'Crash every 6 s',
    inject: ({ victim }) => cycle([() => victim.signal('SIGKILL'), 6]),
  },
  'disk-eio': { title: 'EIO on sync', inject: disk(-constants.errno.EIO) },
  pause: { title: 'Pause', inject: ({ victim }) => victim.signal('SIGSTOP') },
  'cpu-throttle': { title: 'Runs 2 ms of every 100', inject: throttle(0.002, 0.1) },
  'cpu-stutter': { title: 'Runs 100 ms of every 1,300', inject: throttle(0.1, 1.3) },
  'one-way-in': { title: 'Receives nothing', inject: ({ victim, others }) => drop(others, [victim]) },
  'one-way-out': { title: 'Sends nothing', inject: ({ victim, others }) => drop([victim], others) },
  'loss-5': { title: '5% packet loss', inject: lose('numgen random mod 100 < 5') },
  'loss-20': { title: '20% packet loss', inject: lose('numgen random mod 100 < 20') },
  'cut-from-peers': { title: 'Cut off from its peers', inject: ({ victim, peers }) => cut(victim, peers) },
  'broken-pair': { title: 'One broken pair', inject: ({ victim, peers }) => cut(victim, peers.slice(0, 1)) },
  'mtu-black-hole': { title: 'MTU black hole', inject: lose(largePackets), valueBytes: 2_000 },
  flapping: {
    title: 'Network down 3 s of every 6',
    inject: ({ victim, others }) =>
      cycle([() => cut(victim, others), 3], [() => reconnect(victim, others), 3]),
  },
  'disk-200ms': { title: 'Sync takes 200 ms', inject: disk(200) },
  'disk-2s': { title: 'Sync takes 2 s', inject: disk(2_000) },
  'disk-stall': { title: 'Stalled disk', inject: disk(stallMs) },
} satisfies Record<string, Fault>;

/** Faults that run only on request, and only for Kvorum. */
const extraFaults = {
  'table-stall': { title: 'Stalled table writes', inject: disk(stallMs), diskCalls: ['write', '/table.db'] },
  'read-stall': { title: 'Stalled reads', inject: disk(stallMs), diskCalls: ['read', '.db'] },
  'ring-down-handover': ringStoreFault('Ring store down, graceful restart', stallMs, (victim) =>
    victim.signal('SIGTERM'),
  ),
  'ring-down-crash': ringStoreFault('Ring store down, crash', stallMs, (victim) => victim.stop()),
  // A ring update syncs twice.
  'ring-slow-crash': ringStoreFault('Ring update takes 2.4 s, crash', 1_200, (victim) => victim.stop()),
  'controller-mtu-out-crash': controllerLinkFault('MTU black hole from the controller, crash', (own, peer) =>
    drop(own, peer, largePackets),
  ),
  'controller-mtu-in-crash': controllerLinkFault('MTU black hole to the controller, crash', (own, peer) =>
    drop(peer, own, largePackets),
  ),
  'all-disks-200ms': {
    title: 'Control: all syncs take 200 ms',
    inject: ({ victim, peers }) => [victim, ...peers].forEach((host) => host.setDiskFault(200)),
    isControl: true,
  },
  none: { title: 'Control: no fault', inject: () => undefined, isControl: true },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof singleFaults | keyof typeof extraFaults;

export const catalog: Record<FaultName, Fault> = { ...singleFaults, ...extraFaults };

function disk(effect: number): Fault['inject'] {
  return ({ victim }) => victim.setDiskFault(effect);
}

function ringStoreFault(title: string, syncMs: number, disturb: (victim: Host) => void): Fault {
  const inject = ({ controller, victim }: Targets) => {
    controller?.setDiskFault(syncMs);
    disturb(victim);
  };
  return { title, inject };
}

/** Returns a fault that disturbs the link between the controller and one peer, and then stops the victim. */
function controllerLinkFault(
  title: string,
  disturb: (controller: Host[], peer: Host[]) => Promise<unknown>,
): Fault {
  const inject = async ({ controller, peers, victim }: Targets) => {
    await disturb(controller === undefined ? [] : [controller], peers.slice(0, 1));
    victim.stop();
  };
  return { title, inject };
}

function lose(match: string): Fault['inject'] {
  return ({ victim, others }) => cut(victim, others, match);
}

function throttle(runSeconds: number, periodSeconds: number): Fault['inject'] {
  return ({ victim }) =>
    cycle(
      [() => victim.signal('SIGSTOP'), periodSeconds - runSeconds],
      [() => victim.signal('SIGCONT'), runSeconds],
    );
}

async function cycle(...steps: [action: () => unknown, seconds: number][]): Promise<never> {
  for (;;) for (const [action, seconds] of steps) await Promise.all([action(), sleep(seconds)]);
}
