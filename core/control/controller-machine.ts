/**
 * The controller state machine. It observes the workers, compares their state with the ring, and acts through
 * reconfigurations and small ring edits. It is level-triggered: every action follows from the current state,
 * so if a controller is killed between any two effects, the next one continues its work.
 */
import type { RingRecord } from '../ring/ring-record.js';
import type { ConsistentCutOutcome } from '../backup/consistent-cut-coordinator.js';
import type { ControlEffect, ControlEvent } from './control-event.js';
import { ControllerComponents, type ControllerMachineOptions } from './controller-components.js';
import { Planner } from './planning/planner.js';
import { replicaHostingWorkers } from './ring/membership.js';
import type { ControllerView } from './status/controller-view.js';
import { WorkerEventHandler } from './workers/worker-events.js';

export class ControllerMachine {
  private readonly effects: ControlEffect[] = [];
  private readonly parts: ControllerComponents;
  private readonly planner: Planner;
  private readonly workerEvents: WorkerEventHandler;
  /** Describes what the controller is waiting for before it has a ring. */
  private awaited = 'the ring document';
  /** Callbacks waiting for the consistent cut in progress. */
  private markWanted: ((outcome: Exclude<ConsistentCutOutcome, 'waiting'>) => void)[] = [];

  constructor(options: ControllerMachineOptions) {
    this.parts = new ControllerComponents(
      options,
      (effect) => this.effects.push(effect),
      (now) => this.documentRead(now),
    );
    this.planner = new Planner(this.parts);
    this.workerEvents = new WorkerEventHandler(this.parts);
  }

  /**
   * Processes one event and returns the effects to execute.
   *
   * @param now - Monotonic time, in milliseconds.
   * @param wall - Milliseconds since the Unix epoch. It may jump.
   */
  step(event: ControlEvent, now: number, wall: number): ControlEffect[] {
    const { document, schedule, watch } = this.parts;
    document.epochs.tell(now, wall);
    this.parts.marks.tell(wall);
    this.take(event, now);
    if (event.type === 'tick' ? schedule.isDue(now) : schedule.isUrgent) this.plan(now, wall);
    document.pump(now);
    for (const { message, fields } of watch.take()) this.parts.logEvent(message, fields);
    return this.effects.splice(0);
  }

  ring(): RingRecord | null {
    return this.parts.document.record;
  }

  get isIdle(): boolean {
    return this.parts.schedule.isIdle && this.markWanted.length === 0;
  }

  /** Prepares for shutdown: stops starting work that can wait for the next controller. */
  finish(): void {
    this.planner.finishing = true;
  }

  private take(event: ControlEvent, now: number): void {
    const { workerEvents } = this;
    const { document, detector, schedule } = this.parts;
    switch (event.type) {
      case 'tick':
        return this.tick(now);
      case 'access':
        return this.parts.access.publish(event.document, now);
      case 'markWanted':
        // Restart the cut: an earlier cut may miss writes that this caller has seen.
        this.markWanted.push(event.done);
        this.parts.marks.begin(now);
        return this.tickMark(now);
      case 'expected':
        return workerEvents.expected(event.workers, now);
      case 'connected':
        return workerEvents.connected(event.worker, event.storeId, event.bootCount, now);
      case 'disconnected':
        return workerEvents.disconnected(event.worker, now);
      case 'report':
        return workerEvents.reported(event.worker, event.report, event.via, now);
      case 'loaded':
        document.loaded(event.token, event.outcome, now);
        return this.documentRead(now);
      case 'swapped':
        return document.swapped(event.token, event.outcome, now);
      case 'probed':
        schedule.planAtOnce();
        return detector.probed(event.token, event.worker, event.outcome, now);
    }
  }

  private documentRead(now: number): void {
    const { document, origin, reconfigurations, requests, retries, schedule, workers } = this.parts;
    const { record } = document;
    schedule.planAtOnce();
    if (record === null) {
      reconfigurations.abandon('the ring document is gone', now);
      this.parts.sweep();
      return;
    }
    for (const facts of workers.all()) document.sawReplicas(facts, now);
    if (!document.trusted) return;
    origin.found();
    retries.inherit(record);
    requests.connect();
    for (const id of replicaHostingWorkers(record)) workers.ensure(id, now);
    requests.publish(now);
  }

  private tickMark(now: number): void {
    if (this.markWanted.length === 0) return;
    const outcome = this.parts.marks.tick(now);
    if (outcome === 'waiting') return;
    for (const done of this.markWanted.splice(0)) done(outcome);
  }

  private tick(now: number): void {
    this.tickMark(now);
    const { document, detector, reconfigurations, requests } = this.parts;
    document.tick(now);
    detector.tick(now);
    reconfigurations.tick(now);
    this.parts.sweep();
    requests.republish(now);
    this.parts.access.tick(now);
  }

  private plan(now: number, wall: number): void {
    const { document, origin, schedule } = this.parts;
    schedule.begin(now);
    if (document.absent) this.awaited = origin.step(now, wall);
    else if (document.record !== null && document.trusted) this.planner.plan(document.record, now);
    else if (document.unreadable !== '') this.awaited = `the ring document: ${document.unreadable}`;
  }

  controllerView(now: number): ControllerView {
    const { document, origin, reconfigurations, shape, stores, workers } = this.parts;
    const { record, halted, trusted } = document;
    const { life, branch } = stores;
    const view = record !== null && trusted ? this.planner.view(record, now) : null;
    const { loss } = origin;
    const { batches } = reconfigurations;
    const isAbsent = document.absent && document.outdated === null;
    return {
      now,
      shape,
      record,
      isAbsent,
      life,
      branch,
      view,
      workers,
      halted,
      awaited: this.awaited,
      restoreFailure: document.absent ? origin.restoreFailure : undefined,
      loss,
      batches,
    };
  }
}
