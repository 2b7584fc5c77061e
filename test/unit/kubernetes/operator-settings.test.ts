import { expect, it } from '@jest/globals';
import { kubernetesSettings, validateLeaseTiming } from '../../../operator/kubernetes/settings.js';

it('the operator rejects a Lease duration that would expire before it can be renewed', () => {
  const { leaderElectLeaseDurationMs, leaderElectRetryPeriodMs } = kubernetesSettings;
  const defaults = {
    leaderElectLeaseDurationMs: leaderElectLeaseDurationMs.defaultValue,
    leaderElectRetryPeriodMs: leaderElectRetryPeriodMs.defaultValue,
  };
  expect(validateLeaseTiming(defaults)).toEqual([]);
  expect(
    validateLeaseTiming({ ...defaults, leaderElectLeaseDurationMs: leaderElectLeaseDurationMs.parse('1s') }),
  ).toHaveLength(1);
  expect(
    validateLeaseTiming({ ...defaults, leaderElectRetryPeriodMs: leaderElectRetryPeriodMs.parse('10s') }),
  ).toHaveLength(1);
});
