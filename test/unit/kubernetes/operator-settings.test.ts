import { expect, it } from '@jest/globals';
import { kubernetesSettings, leaseProblems } from '../../../operator/kubernetes/settings.js';

it('rejects a Lease duration that would expire before it can be renewed', () => {
  const { leaseDurationMs, leaseRetryMs } = kubernetesSettings;
  const usual = { leaseDurationMs: leaseDurationMs.defaultValue, leaseRetryMs: leaseRetryMs.defaultValue };
  expect(leaseProblems(usual)).toEqual([]);
  expect(leaseProblems({ ...usual, leaseDurationMs: leaseDurationMs.parse('1s') })).toHaveLength(1);
  expect(leaseProblems({ ...usual, leaseRetryMs: leaseRetryMs.parse('10s') })).toHaveLength(1);
});
