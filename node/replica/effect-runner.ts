/**
 * Performs the side effects that the replica state machine requests, such as disk writes and network
 * messages, in order. The log commands from one state machine step are submitted together, so that they share
 * one transaction.
 */
import type { WorkerReport } from '../../core/protocol/messages/control-message.js';
import type { LogWriterCommand, LogWriterResult } from '../../core/protocol/messages/log-writer-command.js';
import type { DiskGauges } from '../../core/replication/health/health-monitor.js';
import type { ReplicaEffect } from '../../core/replication/state/replica-effect.js';
import type { WorkerOptions } from '../ports.js';

export interface EffectHandlers {
  /**
   * Passes the result of finished disk I/O back to the replication state machine. The state machine runs
   * `continuation`, the callback that was waiting for the result, and any further I/O that it requests is
   * then started.
   */
  resume: (continuation: () => void) => void;
  /**
   * Makes the replication state machine write and send the log entries that it has batched. Called at the end
   * of an event loop iteration, if the state machine asked for it.
   */
  flush: () => void;
  report: (controller: string, report: WorkerReport) => void;
  /** Called after a batch was applied to the table, so that a checkpoint can be scheduled. */
  applied: () => void;
}

type DiskEffect = Exclude<
  ReplicaEffect,
  { type: 'log' | 'send' | 'respond' | 'report' | 'flush' | 'connect' | 'logEvent' | 'stop' }
>;

export class EffectRunner {
  private queue: ReplicaEffect[] = [];
  private running = false;
  private commands: LogWriterCommand[] = [];
  private commandsDone: ((result: LogWriterResult) => void)[] = [];
  /** True once the worker has stopped. No further effects are executed. */
  ended = false;

  constructor(
    private readonly options: WorkerOptions,
    private readonly gauges: DiskGauges,
    private readonly handlers: EffectHandlers,
  ) {}

  /**
   * Performs the I/O actions (`effects`) that the replication state machine has requested, in order.
   *
   * @returns True if they were performed. False if this call is nested in another `run` call: the actions are
   *   then only queued, and the outer call performs them.
   */
  run(effects: ReplicaEffect[]): boolean {
    if (this.running) {
      for (const effect of effects) this.queue.push(effect);
      return false;
    }
    this.queue = effects;
    this.running = true;
    try {
      for (let at = 0; !this.ended; at += 1) {
        const effect = this.queue[at];
        if (effect === undefined) break;
        this.execute(effect);
      }
      this.submitCommands();
    } finally {
      this.running = false;
    }
    return true;
  }

  private submitCommands(): void {
    if (this.commands.length === 0) return;
    const { commands, commandsDone } = this;
    this.commands = [];
    this.commandsDone = [];
    const done = (results: LogWriterResult[]) =>
      results.forEach((result, index) => commandsDone[index]?.(result));
    // The log delays notes on purpose, so their latency does not measure the disk.
    const isUrgent = commands.some(({ type }) => type !== 'recordCommits');
    this.options.log.submit(commands, isUrgent ? this.timed('logWrites', done) : this.resuming(done));
  }

  private execute(effect: ReplicaEffect): void {
    const { options } = this;
    switch (effect.type) {
      case 'log':
        this.commands.push(effect.command);
        this.commandsDone.push(effect.done);
        return;
      case 'send':
        return options.peers.send(effect.peer, effect.message);
      case 'respond':
        return effect.done();
      case 'report':
        return this.handlers.report(effect.controller, effect.report);
      case 'flush':
        return options.defer(this.handlers.flush);
      case 'connect':
        return options.peers.connect(effect.members);
      case 'logEvent':
        return options.observe({ message: effect.message, fields: effect.fields });
      case 'stop':
        this.ended = true;
        return options.stop(effect.reason, effect.isRetained);
      default:
        return this.executeOnDisk(effect);
    }
  }

  /**
   * Wraps the callback `done` of a disk operation so that it is called through the replication state machine
   * rather than directly. Any further I/O that `done` requests is then performed too.
   */
  private resuming<T>(done: (result: T) => void): (result: T) => void {
    return (result) => this.handlers.resume(() => done(result));
  }

  /** Works like {@link resuming}, and records the operation for the health signal. */
  private timed<T = void>(queue: keyof DiskGauges, done: (result: T) => void): (result: T) => void {
    const gauge = this.gauges[queue];
    gauge.begin(this.options.clock.now());
    return (result) => {
      gauge.end(this.options.clock.now());
      this.handlers.resume(() => done(result));
    };
  }

  private executeOnDisk(effect: DiskEffect): void {
    const { log, table } = this.options;
    switch (effect.type) {
      case 'readLog':
        return log.read(
          effect.partition,
          effect.fromSeq,
          effect.bytesMax,
          this.timed('logReads', effect.done),
        );
      case 'apply': {
        const done = this.timed('table', effect.done);
        return table.apply(effect.batches, effect.settings, (outcome) => {
          if (outcome === 'applied') this.handlers.applied();
          done(outcome);
        });
      }
      case 'openSnapshot':
        return table.openSnapshot(effect.partition, this.timed('table', effect.done));
      case 'readSnapshot':
        return table.readSnapshot(effect.handle, effect.bytesMax, this.timed('table', effect.done));
      case 'closeSnapshot':
        return table.closeSnapshot(effect.handle);
      case 'stage':
        return table.stage(effect.partition, effect.stage, this.timed('table', effect.done));
      case 'installSnapshot':
        return table.installSnapshot(effect.partition, effect.number, this.timed('table', effect.done));
      case 'cleanUp':
        return table.cleanUp(effect.cleanup, this.resuming(effect.done));
      case 'drop':
        return table.drop(effect.partition, this.timed('table', effect.done));
      case 'persistPolicy':
        return this.options.access?.save(effect.policy, this.resuming(effect.done));
      case 'enforcePolicy':
        return this.options.access?.adopt(effect.policy);
      case 'deleteQuarantined':
        return this.options.deleteQuarantined(effect.number);
    }
  }
}
