import { expect, it } from '@jest/globals';
import { kubernetesSettings, validateLeaseTiming } from '../../../operator/kubernetes/settings.js';

it('rejects a Lease duration that would expire before it can be renewed', () => {
  const { leaderElectLeaseDurationMs, leaderElectRetryPeriodMs } = kubernetesSettings;
  const usual = {
    leaderElectLeaseDurationMs: leaderElectLeaseDurationMs.defaultValue,
    leaderElectRetryPeriodMs: leaderElectRetryPeriodMs.defaultValue,
  };
  expect(validateLeaseTiming(usual)).toEqual([]);
  expect(
    validateLeaseTiming({ ...usual, leaderElectLeaseDurationMs: leaderElectLeaseDurationMs.parse('1s') }),
  ).toHaveLength(1);
  expect(
    validateLeaseTiming({ ...usual, leaderElectRetryPeriodMs: leaderElectRetryPeriodMs.parse('10s') }),
  ).toHaveLength(1);
});
