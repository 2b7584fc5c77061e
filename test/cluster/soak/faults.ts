/** The faults of the soak scenario. Any two of them can be in effect together. */
import type { Random } from '../../simulation/random.js';
import { injectFault, pause, waitFor } from '../commands.js';
import { killPodProcess, runOnPodProcess, waitForNode } from '../fault-targets.js';
import type { PodView } from '../kubernetes.js';
import { resumeSyncs, stallSyncs } from '../scenarios/partial-failures.js';
import { setWorkerCount } from '../scenarios/planned-changes.js';
import type { Trial } from '../trial.js';

/** The targets of one fault. Concurrent faults have different workers and nodes. */
interface Targets {
  trial: Trial;
  worker: PodView;
  peer: PodView;
  node: string;
  workerCount: number;
}

interface SoakFault {
  /** Whether the pods on the node cannot reach the API server while the fault lasts. */
  losesNode?: true;
  describe(targets: Targets): string;
  inject(targets: Targets): Promise<unknown>;
  undo?(targets: Targets): Promise<unknown>;
}

const undoTimeoutMs = 300_000;
const iptables = 'nsenter -t $pid -n iptables -w';

/** Faults are injected in this order and undone in reverse, because each can disable the means of earlier ones. */
const faults: SoakFault[] = [
  {
    describe: ({ worker }) => `stalled disk of ${worker.metadata.name}`,
    inject: ({ worker }) => runOnPodProcess(worker, stallSyncs),
    undo: (targets) => undoInPod(targets, resumeSyncs),
  },
  {
    describe: ({ worker, peer }) => `no packets from ${peer.metadata.name} to ${worker.metadata.name}`,
    inject: ({ worker, peer }) =>
      runOnPodProcess(worker, `${iptables} -I INPUT -s ${peer.status.podIP ?? ''} -j DROP`),
    undo: (targets) => undoInPod(targets, `${iptables} -F INPUT`),
  },
  {
    describe: ({ worker }) => `crash of ${worker.metadata.name}`,
    inject: ({ worker }) => killPodProcess(worker),
  },
  {
    describe: () => 'scaling',
    inject: ({ trial, workerCount }) => setWorkerCount(trial, workerCount + 1),
    undo: ({ trial, workerCount }) => setWorkerCount(trial, workerCount),
  },
  {
    describe: () => 'rolling restart',
    inject({ trial: { kubernetes } }) {
      const patch = JSON.stringify({ spec: { pod: { annotations: { restart: new Date().toISOString() } } } });
      return kubernetes.kubectl(['patch', 'kv', kubernetes.release, '--type=merge', `--patch=${patch}`]);
    },
  },
  {
    describe: ({ node }) => `drain of ${node}`,
    inject: drain,
    undo: ({ trial, node }) => trial.kubernetes.kubectl(['uncordon', node]),
  },
  {
    losesNode: true,
    describe: ({ node }) => `partition of ${node}`,
    inject: ({ node }) => injectFault('NODE_CUT', node),
    undo: ({ trial, node }) => injectFault('NODE_HEAL', node).then(() => waitForNode(trial.kubernetes, node)),
  },
  {
    losesNode: true,
    describe: ({ node }) => `power loss of ${node}`,
    inject: ({ node }) => injectFault('NODE_KILL', node),
    undo: ({ trial, node }) =>
      injectFault('NODE_START', node).then(() => waitForNode(trial.kubernetes, node)),
  },
  {
    describe: () => 'API server outage',
    inject: () => injectFault('API_STOP'),
    async undo({ trial }) {
      await injectFault('API_START');
      await waitFor('the API server', undoTimeoutMs, () => trial.kubernetes.cluster());
    },
  },
];

/** Drains a node. The disruption budget may block this while another fault lasts. */
async function drain({ trial: { kubernetes, log }, node }: Targets): Promise<void> {
  const selector = `--pod-selector=app.kubernetes.io/instance=${kubernetes.release}`;
  try {
    await kubernetes.kubectl(['drain', node, selector, '--delete-emptydir-data', '--timeout=60s']);
  } catch (error) {
    if (!/global timeout|context deadline/.test(String(error))) throw error;
    log(`    the drain of ${node} did not finish`);
  }
}

/** Runs a command on the worker's process, unless its pod has been replaced. The container may be restarting. */
function undoInPod({ trial, worker }: Targets, command: string): Promise<unknown> {
  return waitFor(`the end of a fault of ${worker.metadata.name}`, undoTimeoutMs, async () => {
    const pods = await trial.kubernetes.pods('worker');
    if (pods.some(({ metadata }) => metadata.uid === worker.metadata.uid))
      await runOnPodProcess(worker, command);
    return true;
  });
}

/** Injects all faults in random order, repeatedly, and half of the time together with another. */
export class FaultSchedule {
  /** The nodes that are partitioned or powered off. */
  readonly lostNodes = new Set<string>();
  private remaining: SoakFault[] = [];

  /** @param nodes - The nodes that may fail. At least two are required. */
  constructor(
    private readonly trial: Trial,
    private readonly nodes: readonly string[],
    private readonly random: Random,
  ) {}

  /** Injects the next faults, holds them for 20 to 60 seconds, and undoes them. */
  async runNext(): Promise<void> {
    const { trial, random } = this;
    if (this.remaining.length === 0) this.remaining = random.shuffled(faults);
    const chosen = this.remaining.splice(0, random.integer(1, 2));
    const workers = random.shuffled(await trial.kubernetes.pods('worker'));
    const nodes = random.shuffled(this.nodes);
    const injected: [SoakFault, Targets][] = [];
    try {
      for (const [index, fault] of faults.filter((one) => chosen.includes(one)).entries()) {
        const [worker, peer, node] = [workers[index], workers.at(-1), nodes[index]];
        if (!worker || !peer || node === undefined) throw new Error('too few workers or nodes');
        const targets = { trial, worker, peer, node, workerCount: workers.length };
        trial.log(`  ${new Date().toISOString()} ${index > 0 ? 'and ' : ''}${fault.describe(targets)}`);
        injected.unshift([fault, targets]);
        await fault.inject(targets);
        if (fault.losesNode === true) this.lostNodes.add(node);
        await pause(random.between(0, 5_000));
      }
      await pause(random.between(20_000, 50_000));
    } finally {
      for (const [fault, targets] of injected) {
        await fault.undo?.(targets);
        this.lostNodes.delete(targets.node);
      }
    }
  }
}
