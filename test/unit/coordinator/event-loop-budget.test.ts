/**
 * Checks that `EventLoopBudget` spreads expensive work over event loop iterations, so that it does not block other
 * work.
 */
import { expect, it } from '@jest/globals';
import { EventLoopBudget } from '../../../node/cluster/event-loop-budget.js';

/** Runs `pieces` tasks of equal cost and returns their indexes, grouped by event loop iteration. */
function turnsOf(cost: number, pieces: number): number[][] {
  const atEnd: (() => void)[] = [];
  const budget = new EventLoopBudget(100, (run) => atEnd.push(run));
  const turns: number[][] = [[]];
  const work = (piece: number): void => {
    if (budget.isSpent) return budget.wait(() => work(piece));
    turns.at(-1)?.push(piece);
    budget.spend(cost);
  };
  for (let piece = 0; piece < pieces; piece += 1) work(piece);
  for (let run = atEnd.shift(); run !== undefined; run = atEnd.shift()) {
    turns.push([]);
    run();
  }
  return turns.filter((turn) => turn.length > 0);
}

it('EventLoopBudget runs one expensive task per iteration, in order', () => {
  expect(turnsOf(200, 3)).toEqual([[0], [1], [2]]);
});

it('EventLoopBudget runs several tasks per iteration if they fit the budget', () => {
  expect(turnsOf(50, 5)).toEqual([[0, 1], [2, 3], [4]]);
});

it('EventLoopBudget never defers tasks that have no cost', () => {
  expect(turnsOf(0, 2_000)).toHaveLength(1);
});
