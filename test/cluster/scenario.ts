/** The definition of a Kubernetes scenario, and the selection of scenarios by level and shard. */
import type { Fault } from './commands.js';
import type { Trial } from './trial.js';

/** The runs that include a scenario: `.ci/run`, `.ci/run --full`, a nightly shard, or the shard of the soak. */
export const levels = ['gate', 'full', 'nightly', 'soak'] as const;

export interface Scenario {
  /** Name that selects the scenario on the command line. */
  name: string;
  level: (typeof levels)[number];
  /** Expected duration on two cores, including the installation. It balances the shards. */
  minutes: number;
  /** The variables that must be set, without the prefix `KVORUM_`. */
  needs?: (Fault | 'NEXT_IMAGE' | 'HELM_3')[];
  /** Whether the scenario starts with an empty namespace, instead of a fully replicated release. */
  startsEmpty?: boolean;
  /**
   * Whether `--kill-operator` applies: the scenario is also meaningful while operators are killed at random.
   */
  isRepeated?: boolean;
  run: (trial: Trial) => Promise<void>;
}

export function totalMinutes(scenarios: readonly Scenario[]): number {
  return scenarios.reduce((sum, { minutes }) => sum + minutes, 0);
}

/** Divides scenarios into `count` shards of similar duration. */
export function divideIntoShards(scenarios: readonly Scenario[], count: number): Scenario[][] {
  const shards = Array.from({ length: count }, (): Scenario[] => []);
  for (const scenario of scenarios.toSorted((a, b) => b.minutes - a.minutes))
    shards.toSorted((a, b) => totalMinutes(a) - totalMinutes(b))[0]?.push(scenario);
  return shards;
}
