/** @level gate */
import { expect, it } from '@jest/globals';
import { availabilityProfile } from '../../simulation/availability/availability-profile.js';
import { runSeed } from '../../simulation/run.js';
import { transactionWorkload } from '../../simulation/transaction-profile.js';

it.each([15_385, 15_464])(
  'waits for a disk loss that is still pending when the other faults end (seed %i)',
  async (seed) => {
    const lines: string[] = [];
    const { failure } = await runSeed({
      seed,
      adapt: transactionWorkload,
      trace: (line) => lines.push(line),
    });
    expect(failure).toBeNull();
    const events = lines.flatMap(
      (line) => /(healed|disks abandoned|completed recovery)$/.exec(line)?.[0] ?? [],
    );
    expect(events).toEqual(['healed', 'disks abandoned', 'completed recovery']);
  },
);

it('waits for the store replacement of a worker that hosts no replica', async () => {
  const lines: string[] = [];
  const { failure } = await runSeed({ seed: 787_354_971, trace: (line) => lines.push(line) });
  expect(failure).toBeNull();
  const events = lines.flatMap(
    (line) => /w3 +ends: the controller requested quarantine|completed recovery$/.exec(line)?.[0] ?? [],
  );
  expect(events.slice(0, 2)).toEqual([expect.stringContaining('quarantine'), 'completed recovery']);
});

it('starts a cluster after the ring store has rejected every update for 20 seconds', async () => {
  const lines: string[] = [];
  const { failure } = await runSeed({
    seed: 3,
    adapt: (profile) => {
      profile.ringStore.conflictChance = 1;
      profile.chaosMs = 1_000;
    },
    trace: (line) => lines.push(line),
  });
  expect(failure).toBeNull();
  const startedAtMs = Number.parseFloat(lines.find((line) => line.endsWith('completed startup')) ?? '');
  expect(startedAtMs).toBeGreaterThan(20_000);
});

it('lets one of two controllers yield after both have started to act at the same time', async () => {
  const lines: string[] = [];
  const { failure } = await runSeed({
    seed: 43_860_154,
    adapt: availabilityProfile(),
    trace: (line) => lines.push(line),
  });
  expect(failure).toBeNull();
  const changes = lines.flatMap((line) => /(running|leaving) failovers/.exec(line)?.[1] ?? []);
  expect(changes.slice(-3)).toEqual(['running', 'running', 'leaving']);
});
