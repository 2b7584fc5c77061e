/**
 * Executes scenario commands on a simulated cluster. W is a worker number, and c is the controller. The
 * output contains no times, so that a transcript changes only when the behavior does.
 *
 *   cluster workers=3 partitions=1 factor=3    create a cluster and wait until it is ready
 *           [controllers=2 lease=MS]           with a standby; the Lease is polled at this interval
 *   put W KEY VALUE [if VERSION|if absent] [request ID]
 *   get W KEY [eventual|atleast VERSION]
 *   delete W KEY                               prefix a request with `&` to run it in the background
 *   crash W..    power W..    start W..    pause W MS    suspend W MS    leave W
 *   twin W    wipe W    full W    free W    corrupt W    corrupt-log W..
 *   partition 1|2,3,c    one-way 1>2    isolate W    heal
 *   drain W    remove W    stay W    controller stop|start    store down|up
 *   run MS    status    rows W
 *   recovered                                  wait until the cluster is fully replicated
 *   accept                                     confirm the reported data loss
 *   retained                                   count the local stores retained for manual review
 */
import { partitionOf } from '../../../core/ring/hash.js';
import { defaultLimits } from '../../../core/limits.js';
import type { Precondition, Version } from '../../../core/protocol/model/operation.js';
import { noApplications } from '../applications/application-profile.js';
import { keyBytes } from '../client.js';
import { Coverage } from '../coverage.js';
import { findRecoveryObstacle } from '../recovery.js';
import { formatVersion, type HistoryCall, type ReadCall, type WriteCall } from '../checkers/history.js';
import { present } from '../present.js';
import { neverSet, quietNetwork, quietRingStore, type Profile } from '../profile.js';
import { Random } from '../random.js';
import type { WorkerNode, WorkerRun } from '../worker-node.js';
import { World } from '../world.js';

const recoveryBoundMs = 60_000;

function scenarioProfile(sizes: Map<string, number>): Profile {
  const limits = {
    ...defaultLimits,
    applyDelayMs: 1,
    rowCacheSize: 2 ** 20,
    requestDeadlineMs: 3_000,
    rejoinDelayMs: 1,
    replacementDelayMs: 4_000,
    maxLogBytesPerPartition: sizes.get('log') ?? 600,
    historyBytes: sizes.get('history') ?? defaultLimits.historyBytes,
  };
  return {
    workers: sizes.get('workers') ?? 3,
    zones: 1,
    partitions: sizes.get('partitions') ?? 1,
    replicationFactor: sizes.get('factor') ?? 3,
    controllers: sizes.get('controllers') ?? 1,
    leasePollMs: sizes.get('lease'),
    storage: 'model',
    limits,
    network: quietNetwork(),
    disk: {
      totalBytes: sizes.get('disk') ?? null,
      commitMs: 1,
      commitJitterMs: 0.5,
      tableMs: 0.5,
      hangChance: 0,
      hangMsMax: 0,
    },
    ringStore: quietRingStore(limits),
    clients: {
      count: 1,
      keys: 1,
      thinkMs: 1,
      callsMax: 0,
      valueBytes: 1,
      requestIdChance: 0,
      repeatChance: 0,
      pinnedReaders: 0,
      listChance: 0,
      unconditionalPart: 1,
    },
    applications: noApplications(),
    driftMax: 0,
    // With an unset clock, epochs start at 1.
    clockSetAt: neverSet,
    slowLinkChance: 0,
    changesAccess: false,
    upgrades: false,
    clocksJump: false,
    faultWeights: {},
    plot: null,
    markEveryMs: 0,
    logEveryMs: 0,
    restoresAll: false,
    fromBackup: false,
    reads: 'lease',
    leasesMeetStoppedClocks: false,
    losesMost: false,
    lasting: null,
    faultEveryMs: 1,
    awayMs: 1,
    chaosMs: 0,
    faultless: true,
  };
}

function versionOf(text: string): Version {
  const [epoch, seq] = text.split('-').map(Number);
  return { epoch: present(epoch), seq: present(seq) };
}

export class ScenarioCluster {
  private world: World | null = null;
  private readonly random = new Random(1, 'scenario');
  private readonly output: string[] = [];

  /** @param adjust - Changes the profile before the cluster is created. */
  constructor(private readonly adjust?: (profile: Profile) => void) {}

  history(): HistoryCall[] {
    return this.world?.disaster.withoutLost(this.world.history).kept ?? [];
  }

  end(): void {
    this.world?.end();
  }

  /** Executes a command. Returns its output, followed by the results of completed background requests. */
  execute(line: string): string[] {
    const [command = '', ...args] = line.split(/\s+/);
    const printed = this.run(command, args, line);
    return [...printed, ...this.output.splice(0)];
  }

  private run(command: string, args: string[], line: string): string[] {
    if (command === 'cluster') return this.create(args);
    const background = command.startsWith('&');
    const name = background ? command.slice(1) : command;
    if (name === 'put' || name === 'get' || name === 'delete') {
      return this.call(name, args, background ? line.slice(1) : null);
    }
    return this.control(name, args) ?? this.inject(name, args) ?? this.disturb(name, args);
  }

  private create(args: string[]): string[] {
    const sizes = new Map(
      args.map((word) => word.split('=')).map(([name = '', value]) => [name, Number(value)]),
    );
    const profile = scenarioProfile(sizes);
    this.adjust?.(profile);
    this.world = new World({
      profile,
      random: this.random.fork('world'),
      coverage: new Coverage(),
      trace: null,
    });
    this.world.start();
    return this.waitForRecovery();
  }

  get cluster(): World {
    return present(this.world);
  }

  private pass(ms: number): void {
    this.cluster.scheduler.runUntil(this.cluster.scheduler.now + ms);
  }

  private waitForRecovery(): string[] {
    for (let waited = 0; waited < recoveryBoundMs; waited += 100) {
      if (findRecoveryObstacle(this.cluster) === undefined) return ['recovered'];
      this.pass(100);
    }
    return [`not recovered: ${findRecoveryObstacle(this.cluster) ?? ''}`];
  }

  private node(word: string | undefined): WorkerNode {
    return present(this.cluster.node(`w${word ?? ''}`));
  }

  private call(kind: 'put' | 'get' | 'delete', args: string[], background: string | null): string[] {
    const responses: string[] = [];
    const done = (text: string) => {
      responses.push(text);
      if (background !== null) this.output.push(`(${background}) ${text}`);
    };
    const [where = '', key = '', ...rest] = args;
    // `1old` selects the older of worker 1's two duplicate processes.
    const run = where.endsWith('old') ? this.node(where.slice(0, -3)).olderTwin : this.node(where).run;
    if (run === null) return ['connection refused'];
    if (kind === 'get') this.read(run, key, rest, done);
    else this.write(run, kind, key, rest, done);
    if (background !== null) return ['started'];
    while (responses.length === 0) this.pass(1);
    return responses;
  }

  private read(run: WorkerRun, key: string, rest: string[], done: (text: string) => void): void {
    const consistency = rest[0] === 'eventual' ? ('eventual' as const) : ('linearizable' as const);
    const minVersion = rest[0] === 'atleast' ? versionOf(present(rest[1])) : null;
    const operation = { text: key, key: keyBytes(key), consistency, minVersion, headOnly: false };
    const reader = present(this.cluster.clients[0]);
    reader.read(operation, (call) => done(readText(call)), run);
  }

  private write(
    run: WorkerRun,
    kind: 'put' | 'delete',
    key: string,
    rest: string[],
    done: (text: string) => void,
  ): void {
    const value = kind === 'put' ? (rest.shift() ?? '') : '';
    const condition = rest.includes('if') ? rest[rest.indexOf('if') + 1] : undefined;
    const request = rest.includes('request') ? rest[rest.indexOf('request') + 1] : undefined;
    const call: WriteCall = {
      id: this.cluster.nextId(),
      key,
      partition: partitionOf(keyBytes(key), this.cluster.profile.partitions),
      kind,
      value,
      precondition: preconditionOf(condition),
      idempotencyKey: request ?? '',
      invokedAt: 0,
      returnedAt: Infinity,
      result: { type: 'unknown' },
    };
    // A single attempt: scenarios issue retries explicitly.
    present(this.cluster.clients[0]).write(call, Infinity, (result) => done(writeText(result)), run);
  }

  private control(command: string, args: string[]): string[] | null {
    const world = this.cluster;
    const controller = present(world.controllers[0]);
    switch (command) {
      case 'run':
        this.pass(Number(args[0]));
        return ['ok'];
      case 'recovered':
        return this.waitForRecovery();
      case 'status':
        return this.status();
      case 'rows':
        return this.rows(this.node(args[0]));
      case 'accept':
        return this.accept();
      case 'retained':
        return [`${world.retainedStores.size} stores are retained`];
      case 'controller':
        if (args[0] === 'stop') controller.stop();
        else controller.start();
        return ['ok'];
      case 'store':
        world.ringStore.setUnreachable(args[0] === 'down');
        return ['ok'];
      case 'drain':
      case 'remove':
      case 'stay': {
        const desiredState = command === 'drain' ? 'restart' : command;
        world.setDesiredState(this.node(args[0]), desiredState);
        return ['ok'];
      }
      default:
        return null;
    }
  }

  /** Confirms the data loss that the controller's status reports. */
  private accept(): string[] {
    const status = this.cluster.controllers[0]?.run?.controller.status();
    const loss = status?.unconfirmedDataLoss ?? null;
    if (loss === null) return ['nothing to accept'];
    this.cluster.disaster.give(loss.token);
    return [`accepted: ${loss.message}`];
  }

  private inject(command: string, args: string[]): string[] | null {
    const nodes = args.filter((word) => this.cluster.node(`w${word}`)).map((word) => this.node(word));
    const first = nodes[0];
    switch (command) {
      case 'crash':
        nodes.forEach((node) => node.stop('killed'));
        return ['ok'];
      case 'power':
        nodes.forEach((node) => node.stop('power'));
        return ['ok'];
      case 'start':
        nodes.forEach((node) => node.start());
        return ['ok'];
      case 'pause':
      case 'suspend':
        first?.run?.process.pause(Number(args[1]), command === 'suspend' ? 'monotonic' : 'process');
        return ['ok'];
      case 'twin':
        if (first !== undefined) this.twin(first);
        return ['ok'];
      case 'wipe':
        nodes.forEach((node) => {
          node.stop('power');
          node.disk.engine.wipe();
        });
        return ['ok'];
      case 'full':
      case 'free':
        nodes.forEach((node) => (node.disk.full = command === 'full'));
        return ['ok'];
      case 'corrupt':
        return [first?.disk.engine.corruptRow(this.random) === true ? 'a row is corrupted' : 'no row'];
      case 'corrupt-log':
        return nodes.map((node) => this.corruptLog(node));
      case 'leave':
        first?.run?.process.enter(() => first.run?.worker.leave());
        return ['ok'];
      default:
        return null;
    }
  }

  /** Cuts the power of a worker and corrupts an entry of its log. */
  private corruptLog(node: WorkerNode): string {
    node.stop('power');
    const { engine } = node.disk;
    const partition = engine.corruptLog(this.random);
    if (partition === null) return 'no log entry';
    this.cluster.invariants.logCorrupted(engine.storeId, partition);
    return 'a log entry is corrupted';
  }

  private twin(node: WorkerNode): void {
    const engine = this.cluster.newEngine();
    engine.restore(node.disk.engine.image());
    node.startTwin(this.cluster.newDisk(engine));
  }

  private disturb(command: string, args: string[]): string[] {
    const { network, nodes } = this.cluster;
    const place = (word: string) => (word === 'c' ? 'c1' : `w${word}`);
    const everyone = [...nodes.map(({ id }) => id), 'c1'];
    const blockBoth = (one: string, other: string) => {
      network.block(one, other);
      network.block(other, one);
    };
    if (command === 'heal') {
      network.heal();
    } else if (command === 'isolate') {
      const alone = place(args[0] ?? '');
      for (const other of everyone) if (other !== alone) blockBoth(alone, other);
    } else if (command === 'one-way') {
      const [from = '', to = ''] = (args[0] ?? '').split('>');
      network.block(place(from), place(to));
    } else if (command === 'partition') {
      const sides = (args[0] ?? '').split('|').map((side) => side.split(',').map(place));
      const [left = [], right = []] = sides;
      for (const one of left) for (const other of right) blockBoth(one, other);
    } else {
      throw new Error(`unknown command '${command}'`);
    }
    return ['ok'];
  }

  private status(): string[] {
    const world = this.cluster;
    return (world.ring?.partitions ?? []).map((record, partition) => {
      const replicas = record.voters.map(({ id }) => {
        const replica = world
          .node(id)
          ?.run?.worker.inspect()
          .find((found) => found.partition === partition);
        const role = id === record.primary.id ? (replica?.leader?.active === true ? '*' : '!') : '';
        return `${id}${role}=${replica === undefined ? 'gone' : `${replica.log.syncedEpoch}/${replica.log.lastSeq}`}`;
      });
      const learners = record.learners.map(({ id }) => ` learner ${id}`).join('');
      return `p${partition} epoch ${record.epoch}: ${replicas.join(' ')}${learners}`;
    });
  }

  private rows({ id, disk }: WorkerNode): string[] {
    const { partitions } = this.cluster.profile;
    return Array.from({ length: partitions }, (_, partition) => {
      const { appliedSeq, rows } = disk.engine.tableView(partition);
      const shown = [...rows].map(([key, row]) => `${key}=${row.value}@${row.epoch}-${row.seq}`).sort();
      return `${id} p${partition} applied ${appliedSeq}: ${shown.join(' ') || 'nothing'}`;
    });
  }
}

function preconditionOf(word: string | undefined): Precondition {
  if (word === undefined) return { type: 'none', versions: null };
  if (word === 'absent') return { type: 'ifNoneMatch', versions: null };
  return { type: 'ifMatch', versions: [versionOf(word)] };
}

function readText({ result }: ReadCall): string {
  if (result.type === 'found') return `${result.value} ${formatVersion(result.version)}`;
  return result.type;
}

function writeText({ result }: WriteCall): string {
  if (result.type === 'applied') {
    return `applied ${formatVersion(result.version)}${result.created ? ' created' : ''}`;
  }
  if (result.type === 'preconditionFailed')
    return `precondition failed, current ${formatVersion(result.current)}`;
  return result.type;
}
