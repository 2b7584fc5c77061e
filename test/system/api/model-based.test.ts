/**
 * Model-based test of the HTTP API: random sequences of requests must have the same outcomes on a real cluster
 * as in the reference model. Several sequences run concurrently, on disjoint keys in shared partitions.
 *
 * `KVORUM_MODEL_RUNS` sets the number of sequences per round, and `KVORUM_TEST_SEED` the seed.
 *
 * @level full
 */
import { beforeAll, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { sharedCluster, type SharedCluster } from '../harness/shared-cluster.js';
import { routes, type Outcome, type Request } from './model/messages.js';
import { runSequence } from './model/run-sequence.js';
import { sequences } from './model/steps.js';

const runs = Number(process.env.KVORUM_MODEL_RUNS ?? 64);
const seed = Number(process.env.KVORUM_TEST_SEED ?? 1);
const lanes = 8;
/** One round can miss a rare outcome by chance, so further rounds run until every required one has occurred. */
const maxRounds = 10;
const roundTimeoutMs = 120_000 + runs * 4_000;
/** Guards against generators that produce only invalid requests, or only valid ones. */
const requiredOutcomes = Object.keys(routes).flatMap((name) => [`${name} succeeded`, `${name} 400`]);

let cluster: SharedCluster;

beforeAll(async () => {
  cluster = await sharedCluster();
}, 300_000);

it(
  'random HTTP requests have the same outcomes on a real cluster as in the reference model',
  async () => {
    const missing = new Set(requiredOutcomes);
    const observe = ({ operation }: Request, { status }: Outcome) =>
      void missing.delete(`${operation} ${status < 300 ? 'succeeded' : status}`);
    let started = 0;
    const property = fc.property(sequences, (steps) =>
      runSequence(cluster.urls, `${cluster.prefix}s${(started += 1)}:`, steps, observe),
    );
    const options = {
      numRuns: Math.ceil(runs / lanes),
      plugins: [
        fc.unbiased(),
        fc.defaultReporter({ includeErrorInReport: true }),
        // Report the smallest counterexample so far before Jest times out.
        fc.interruptAfterTimeLimit(roundTimeoutMs, { failOnInterrupt: true }),
      ],
    };
    for (let round = 0; round < maxRounds && missing.size > 0; round += 1) {
      const results = await Promise.allSettled(
        Array.from({ length: lanes }, (_, lane) =>
          fc.assert(property, { ...options, seed: (seed + round) * lanes + lane }),
        ),
      );
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
    expect([...missing]).toEqual([]);
  },
  maxRounds * roundTimeoutMs + 60_000,
);
