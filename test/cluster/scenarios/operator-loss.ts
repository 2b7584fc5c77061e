/** Repeats scenarios while operators are killed at random times. Clients must not see additional failures. */
import { OperatorKiller } from '../operator-killer.js';
import type { Trial } from '../trial.js';
import { scale, upgrade } from './planned-changes.js';
import { podDeleted, processKilled } from './worker-loss.js';

export async function withOperatorsKilled(
  trial: Trial,
  scenario: (trial: Trial) => Promise<void>,
): Promise<void> {
  trial.disturb = () => new OperatorKiller(trial.kubernetes);
  await scenario(trial);
  trial.disturb = null;
}

export async function operatorsKilled(trial: Trial): Promise<void> {
  for (const scenario of [podDeleted, processKilled, upgrade, scale]) {
    await withOperatorsKilled(trial, scenario);
  }
}
