/** Whoever asks for a mark has seen what it is to hold: one that was begun before is of no use to him. */
import { expect, it } from '@jest/globals';
import { settledCluster } from './expectations.js';

it('a mark is begun after it was asked for, also where one is being taken', () => {
  const cluster = settledCluster();
  const controller = cluster.controllers.get('c1');
  const toldAt: number[] = [];
  const ask = () => controller?.takeMark(() => toldAt.push(cluster.now));
  // Fake workers do not answer, so the mark fails after all of its retries, which takes a while.
  const begunAt = cluster.now;
  ask();
  cluster.runUntil(() => toldAt.length === 1, 120_000);
  const tookMs = cluster.now - begunAt;
  ask();
  cluster.run(tookMs / 2);
  const askedAt = cluster.now;
  ask();
  cluster.runUntil(() => toldAt.length === 3, 120_000);
  expect(toldAt[2]).toBeGreaterThan(askedAt + 0.9 * tookMs);
});
