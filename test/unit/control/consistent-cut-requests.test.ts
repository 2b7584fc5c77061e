/**
 * A consistent cut must include every write that its requester has seen, so a cut that started before the
 * request cannot be reused.
 */
import { expect, it } from '@jest/globals';
import { settledCluster } from './expectations.js';

it('a request for a consistent cut that arrives while one is in progress gets a new cut', () => {
  const cluster = settledCluster();
  const controller = cluster.controllers.get('c1');
  const completedAt: number[] = [];
  const request = () => controller?.takeCut(() => completedAt.push(cluster.now));
  // Fake workers do not respond, so the cut fails after all of its retries, which takes a while.
  const startPosition = cluster.now;
  request();
  cluster.runUntil(() => completedAt.length === 1, 120_000);
  const elapsedMs = cluster.now - startPosition;
  request();
  cluster.run(elapsedMs / 2);
  const requestedAt = cluster.now;
  request();
  cluster.runUntil(() => completedAt.length === 3, 120_000);
  expect(completedAt[2]).toBeGreaterThan(requestedAt + 0.9 * elapsedMs);
});
