/** Test cases for the resource alerts: disks, certificates, configuration and file descriptors. */
import { seriesName, steady, type AlertCases } from './alert-case.js';

const worker = { instance: 'kv-worker-0' };
const full = seriesName('kvorum_disk_full', worker);
const free = seriesName('kvorum_disk_free_bytes', worker);
const size = seriesName('kvorum_disk_size_bytes', worker);
const open = seriesName('process_open_fds', worker);
const certificate = seriesName('kvorum_certificate_expiration_timestamp_seconds', worker);
const rejected = seriesName('kvorum_configuration_rejected', { ...worker, kind: 'certificate' });
const most = seriesName('process_max_fds', worker);

export const resourceCases: Record<string, AlertCases> = {
  KvorumDiskFull: {
    fires: {
      series: { [full]: '0 1 1 1' },
      at: '2m',
      labels: worker,
      summary: 'The disk of kv-worker-0 in shop/kv is full',
      description:
        'The worker rejects new values with status 507 and hands over its primaries. Reads and deletions ' +
        'still succeed while part of the disk reserve remains.',
    },
    silent: { series: { [full]: '0 1 0 1' }, at: '3m' },
  },
  KvorumDiskNearlyFull: {
    fires: {
      series: { [free]: steady(10), [size]: steady(100) },
      at: '6m',
      labels: worker,
      summary: 'The disk of kv-worker-0 in shop/kv is nearly full',
      description: '10% of the disk is free. New values are rejected when it is full.',
    },
    silent: { series: { [free]: steady(15), [size]: steady(100) }, at: '6m' },
  },
  KvorumDiskFillingUp: {
    fires: {
      // The disk fills by 0.01% per minute, so the remaining space lasts about three days.
      series: { [free]: '4900-1x500', [size]: steady(10_000, 500) },
      at: '420m',
      labels: worker,
      summary: 'The disk of kv-worker-0 in shop/kv is filling up',
      description: 'At the growth rate of the last 6 hours, the disk will be full within 4 days.',
    },
    silent: { series: { [free]: '9000-2x500', [size]: steady(10_000, 500) }, at: '420m' },
  },
  KvorumCertificateExpiringSoon: {
    fires: {
      series: { [certificate]: steady(30 * 86_400) },
      at: '65m',
      labels: worker,
      summary: 'The certificate of kv-worker-0 in shop/kv expires soon',
      description:
        'The certificate expires within 30 days and has not been renewed. TLS clients cannot connect ' +
        'after it expires.',
    },
    silent: { series: { [certificate]: steady(30 * 86_400 + 7_200) }, at: '65m' },
  },
  KvorumConfigurationRejected: {
    fires: {
      series: { [rejected]: steady(1) },
      at: '3m',
      labels: { ...worker, kind: 'certificate' },
      summary: 'kv-worker-0 in shop/kv rejects its certificate',
      description: 'The intended configuration is not in effect. See the worker log for the reason.',
    },
    silent: { series: { [rejected]: '1 1 1 0' }, at: '3m' },
  },
  KvorumFileDescriptorsNearLimit: {
    fires: {
      series: { [open]: steady(900), [most]: steady(1_000) },
      at: '11m',
      labels: worker,
      summary: 'kv-worker-0 in shop/kv is running out of file descriptors',
      description: '90% of the file descriptor limit is in use. Each connection uses one.',
    },
    silent: { series: { [open]: steady(800), [most]: steady(1_000) }, at: '11m' },
  },
};
