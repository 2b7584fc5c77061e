/**
 * Many operations at once, each for itself. Those of one key happen in the order given: each begins when the
 * one before it has its answer. No more are in flight than one client should have.
 */
import type { Operation, ReadOutcome, WriteOutcome } from '../../core/protocol/operation.js';
import { keyText } from '../../core/protocol/entry.js';
import { thresholds } from '../../core/thresholds.js';
import type { Store } from '../ports.js';

/** A read brings a value of unknown size: it counts as so many writes. */
const readWeight = 8;

export interface BatchAnswers {
  read(index: number, outcome: ReadOutcome): void;
  write(index: number, outcome: WriteOutcome): void;
  done(): void;
}

export class Batch {
  /** Of keys that an operation is in flight for: those that come after it. */
  private readonly behind = new Map<string, number[]>();
  private readonly ready: number[] = [];
  private next = 0;
  private inFlight = 0;
  private left: number;
  private isGoingOn = false;

  constructor(
    private readonly store: Store,
    private readonly operations: readonly Operation[],
    private readonly answers: BatchAnswers,
  ) {
    this.left = operations.length;
  }

  start(): void {
    if (this.left === 0) return this.answers.done();
    this.goOn();
  }

  /** Not within itself: a refusal answers before its call has returned. */
  private goOn(): void {
    if (this.isGoingOn) return;
    this.isGoingOn = true;
    while (this.inFlight < thresholds.batchWritesInFlight) {
      const index = this.ready.shift() ?? this.takeNext();
      if (index === null) break;
      this.perform(index);
    }
    this.isGoingOn = false;
  }

  /** The next operation whose key nobody is at; null if there is none. */
  private takeNext(): number | null {
    while (this.next < this.operations.length) {
      const index = this.next;
      this.next += 1;
      const key = this.keyOf(index);
      const behind = this.behind.get(key);
      if (behind === undefined) {
        this.behind.set(key, []);
        return index;
      }
      behind.push(index);
    }
    return null;
  }

  private keyOf(index: number): string {
    const operation = this.operations[index];
    if (operation === undefined) return '';
    operation.keyText ??= keyText(operation.key);
    return operation.keyText;
  }

  private perform(index: number): void {
    const operation = this.operations[index];
    if (operation === undefined) return;
    if ('type' in operation) {
      this.inFlight += 1;
      this.store.write(operation, (outcome) => {
        this.answers.write(index, outcome);
        this.answered(index, 1);
      });
    } else {
      this.inFlight += readWeight;
      this.store.read(operation, (outcome) => {
        this.answers.read(index, outcome);
        this.answered(index, readWeight);
      });
    }
  }

  private answered(index: number, weight: number): void {
    this.inFlight -= weight;
    this.left -= 1;
    const key = this.keyOf(index);
    const following = this.behind.get(key)?.shift();
    if (following === undefined) this.behind.delete(key);
    else this.ready.push(following);
    if (this.left === 0) this.answers.done();
    else this.goOn();
  }
}
