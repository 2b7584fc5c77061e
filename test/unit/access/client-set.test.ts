/** Tests the fairness rules of connection admission, and the queue that applies them to expensive work. */
import { afterEach, expect, it, jest } from '@jest/globals';
import { ClientSet } from '../../../core/access/client-set.js';
import { FairQueue } from '../../../platform/admission/fair-queue.js';

/** Builds a set from items such as `a1`, whose letter names the client. */
function setOf(items: string): ClientSet<string> {
  const set = new ClientSet<string>();
  for (const item of items.split(' ')) set.add(item.charAt(0), item);
  return set;
}

afterEach(() => void jest.useRealTimers());

it('the oldest item of the largest client is evicted first', () => {
  expect(setOf('a1 b1 b2 c1').oldestOfLargest()).toBe('b1');
  expect(setOf('a1 b1 c1').oldestOfLargest()).toBe('a1');
});

it.each([
  ['the longest idle item of the largest client', 'a1 b1 b2', ['a1', 'b2', 'b1'], 'b2'],
  ['an idle item of the newcomer itself', 'a1 n1 n2', ['a1', 'n2'], 'n2'],
  ['no item of a smaller client', 'a1 n1 n2', ['a1'], undefined],
  ['no busy item of a client near its share', 'a1 a2 b1', [], undefined],
  ['a busy item of a client far above its share', 'a1 b1 b2 b3', ['a1'], 'b1'],
])('a newcomer displaces %s', (_title, items, idle: string[], victim) => {
  const idleSince = (item: string) => (idle.includes(item) ? idle.indexOf(item) : Infinity);
  expect(setOf(items).victimFor('n', idleSince)).toBe(victim);
});

it('a fair queue alternates between clients, skips cancelled tasks and keeps to its share of time', () => {
  jest.useFakeTimers();
  const done: string[] = [];
  const queue = new FairQueue(0.2, () => done.length * 5);
  const add = (task: string) => queue.add(task.charAt(0), () => done.push(task));
  add('a0')();
  for (const task of ['a1', 'a2', 'a3', 'a4', 'b1']) add(task);
  jest.advanceTimersByTime(79);
  expect(done).toEqual(['a1', 'b1', 'a2', 'a3']);
  jest.advanceTimersByTime(2);
  expect(done.at(-1)).toBe('a4');
  jest.runAllTimers();
  add('c1');
  jest.runAllTicks();
  expect(done.at(-1)).toBe('c1');
});
