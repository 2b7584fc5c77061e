/**
 * A consistent cut must include every write that its requester has seen, so a cut that started before the
 * request cannot be reused.
 */
import { expect, it } from '@jest/globals';
import { settledCluster } from './expectations.js';

it('starts a new consistent cut for a request that arrives while one is in progress', () => {
  const cluster = settledCluster();
  const controller = cluster.controllers.get('c1');
  const toldAt: number[] = [];
  const ask = () => controller?.takeCut(() => toldAt.push(cluster.now));
  // Fake workers do not respond, so the cut fails after all of its retries, which takes a while.
  const startPosition = cluster.now;
  ask();
  cluster.runUntil(() => toldAt.length === 1, 120_000);
  const tookMs = cluster.now - startPosition;
  ask();
  cluster.run(tookMs / 2);
  const askedAt = cluster.now;
  ask();
  cluster.runUntil(() => toldAt.length === 3, 120_000);
  expect(toldAt[2]).toBeGreaterThan(askedAt + 0.9 * tookMs);
});
