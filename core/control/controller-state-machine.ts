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
import type { ControllerStatusInput } from './status/controller-status-input.js';
import { WorkerEventHandler } from './workers/worker-events.js';

export class ControllerStateMachine {
  private readonly effects: ControlEffect[] = [];
  private readonly components: ControllerComponents;
  private readonly planner: Planner;
  private readonly workerEvents: WorkerEventHandler;
  /**
   * Status text that describes what the controller is waiting for, while it has no ring configuration yet.
   */
  private waitingFor = 'the ring store';
  /** Callbacks to call when the consistent cut (one log position per partition) in progress has finished. */
  private cutWaiters: ((outcome: Exclude<ConsistentCutOutcome, 'waiting'>) => void)[] = [];

  constructor(options: ControllerMachineOptions) {
    const emit = (effect: ControlEffect) => this.effects.push(effect);
    this.components = new ControllerComponents(options, emit, (now) => this.handleRingRead(now));
    this.planner = new Planner(this.components);
    this.workerEvents = new WorkerEventHandler(this.components);
  }

  /**
   * Processes one event and returns the effects to execute.
   *
   * @param now - Monotonic time, in milliseconds.
   * @param wall - Milliseconds since the Unix epoch. It may jump.
   */
  step(event: ControlEvent, now: number, wall: number): ControlEffect[] {
    const { updater, schedule, health } = this.components;
    updater.epochs.setTime(now, wall);
    this.components.cuts.setWallClock(wall);
    this.handleEvent(event, now);
    if (event.type === 'tick' ? schedule.isDue(now) : schedule.isUrgent) this.plan(now, wall);
    updater.pump(now);
    for (const { message, fields } of health.take()) this.components.logEvent(message, fields);
    return this.effects.splice(0);
  }

  ring(): RingRecord | null {
    return this.components.updater.record;
  }

  /** Whether this controller runs failovers, with or without the Lease. */
  get isActing(): boolean {
    return this.components.role.isActing;
  }

  get isIdle(): boolean {
    return this.components.schedule.isIdle && this.cutWaiters.length === 0;
  }

  /** Prepares for shutdown: stops starting work that can wait for the next controller. Returns whether all is done. */
  finish(): boolean {
    this.planner.finishing = true;
    const { reconfigurations, reserved, updater } = this.components;
    const { record } = updater;
    if (reconfigurations.batches.length > 0) return false;
    if (record === null || !this.isActing) return true;
    return (
      updater.unrecorded === 0 &&
      record.partitions.every(({ epoch }, partition) => reserved.latestAttempt(record, partition) === epoch)
    );
  }

  private handleEvent(event: ControlEvent, now: number): void {
    const { workerEvents } = this;
    const { updater, detector, schedule } = this.components;
    switch (event.type) {
      case 'tick':
        return this.tick(now);
      case 'lease':
        return this.setLease(event.isHeld, now);
      case 'access':
        return this.components.access.publish(event.policy, now);
      case 'cutRequested':
        // Restart the cut: an earlier cut may miss writes that this caller has seen.
        this.cutWaiters.push(event.done);
        this.components.cuts.begin(now);
        return this.tickCut(now);
      case 'expected':
        return workerEvents.expected(event.workers, now);
      case 'connected':
        return workerEvents.connected(event.worker, event, now);
      case 'disconnected':
        return workerEvents.disconnected(event.worker, now);
      case 'report':
        return workerEvents.reported(event.worker, event.report, event.via, now);
      case 'loaded':
        updater.loaded(event.token, event.outcome, now);
        return this.handleRingRead(now);
      case 'swapped':
        return updater.swapped(event.token, event.outcome, now);
      case 'probed':
        schedule.planImmediately();
        return detector.probed(event.token, event.worker, event.outcome, now);
    }
  }

  private setLease(isHeld: boolean, now: number): void {
    const { role, access, retries, updater, schedule, initializer, workers, requests } = this.components;
    role.hasLease = isHeld;
    schedule.planImmediately();
    if (isHeld) {
      retries.inheritAgain();
      return updater.reload(now);
    }
    for (const { id, connected } of workers.all()) if (connected) requests.send(id, { type: 'leaseLost' });
    // The next Lease holder may change the policy, or recover the ring.
    access.publish(null, now);
    initializer.found();
    updater.cancelWaiting(now);
    this.components.edits.cancelConfirmation();
  }

  private handleRingRead(now: number): void {
    const { updater, initializer, reconfigurations, requests, retries, schedule, workers } = this.components;
    const { record } = updater;
    schedule.planImmediately();
    if (record === null) {
      reconfigurations.abandon('the persisted ring is missing', now);
      this.components.sweep();
      return;
    }
    for (const worker of workers.all()) updater.observeReplicas(worker, now);
    if (!updater.trusted) return;
    initializer.found();
    retries.inherit(record);
    requests.connect();
    for (const id of replicaHostingWorkers(record)) workers.ensure(id, now);
    requests.publish(now);
  }

  private tickCut(now: number): void {
    if (this.cutWaiters.length === 0) return;
    const outcome = this.components.cuts.tick(now);
    if (outcome === 'waiting') return;
    for (const done of this.cutWaiters.splice(0)) done(outcome);
  }

  private tick(now: number): void {
    this.tickCut(now);
    const { updater, detector, reconfigurations, requests } = this.components;
    updater.tick(now);
    detector.tick(now);
    this.components.role.update(now);
    this.components.degradation.tick(now);
    reconfigurations.tick(now);
    this.components.sweep();
    requests.republish(now);
    this.components.access.tick(now);
  }

  private plan(now: number, wall: number): void {
    const { updater, initializer, schedule, role } = this.components;
    role.update(now);
    schedule.begin(now);
    if (updater.absent && role.hasLease) this.waitingFor = initializer.step(now, wall);
    else if (updater.record !== null && updater.trusted) this.planner.plan(updater.record, now);
    else if (updater.unreadable !== '')
      this.waitingFor = `the ring store to become readable: ${updater.unreadable}`;
  }

  controllerView(now: number): ControllerStatusInput {
    const { updater, initializer, reconfigurations, topology, stores, workers, reserved } = this.components;
    const { record } = updater;
    return {
      now,
      topology,
      record,
      isAbsent: updater.absent && updater.outdated === null,
      life: stores.life,
      branch: stores.branch,
      view: record !== null && updater.trusted ? this.planner.view(record, now) : null,
      workers,
      halted: updater.halted,
      ringStore: () => ({
        isFailing: reserved.isStoreFailing,
        unrecordedPartitions: updater.unrecorded,
        reservedEpochs: record === null ? 0 : reserved.remaining(record),
      }),
      waitingFor: this.waitingFor,
      restoreFailure: updater.absent ? initializer.restoreFailure : undefined,
      loss: initializer.loss,
      batches: reconfigurations.batches,
    };
  }
}
