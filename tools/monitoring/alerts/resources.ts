/** Resource alerts: disk space, file descriptors, certificate expiry and rejected configuration. */
import { select, processTemplate, type AlertGroup } from '../alert.js';

const free = select('kvorum_disk_free_bytes');
const size = select('kvorum_disk_size_bytes');

export const resourceAlerts: AlertGroup = {
  name: 'kvorum-resources',
  title: 'Resources',
  alerts: [
    {
      name: 'KvorumDiskFull',
      severity: 'critical',
      holdsFor: '30s',
      expr: `${select('kvorum_disk_full')} == 1`,
      meaning: 'a worker rejects new values because its disk is full',
      summary: `The disk of ${processTemplate} is full`,
      description:
        'The worker rejects new values with status 507 and hands over its primaries. Reads and deletions ' +
        'still succeed while part of the disk reserve remains.',
    },
    {
      name: 'KvorumDiskNearlyFull',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${free} / ${size} < 0.15`,
      meaning: 'a disk has less than 15% free space',
      summary: `The disk of ${processTemplate} is nearly full`,
      description:
        '{{ $value | humanizePercentage }} of the disk is free. New values are rejected when it is full.',
    },
    {
      name: 'KvorumDiskFillingUp',
      severity: 'warning',
      holdsFor: '1h',
      expr: `predict_linear(${free}[6h], 4 * 86400) < 0 and ${free} / ${size} < 0.5`,
      meaning: 'a disk is more than half full and is predicted to be full within four days',
      summary: `The disk of ${processTemplate} is filling up`,
      description: 'At the growth rate of the last 6 hours, the disk will be full within 4 days.',
    },
    {
      name: 'KvorumCertificateExpiringSoon',
      severity: 'warning',
      holdsFor: '1h',
      expr: `0 < ${select('kvorum_certificate_expiration_timestamp_seconds')} < time() + 30 * 86400`,
      meaning: 'the serving certificate expires within 30 days',
      summary: `The certificate of ${processTemplate} expires soon`,
      description:
        'The certificate expires within 30 days and has not been renewed. TLS clients cannot connect ' +
        'after it expires.',
    },
    {
      name: 'KvorumConfigurationRejected',
      severity: 'warning',
      holdsFor: '2m',
      expr: `${select('kvorum_configuration_rejected')} == 1`,
      meaning: 'a worker rejects its access policy or its TLS certificate',
      summary: `${processTemplate} rejects its {{ $labels.kind }}`,
      description: 'The intended configuration is not in effect. See the worker log for the reason.',
    },
    {
      name: 'KvorumFileDescriptorsNearLimit',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${select('process_open_fds')} / ${select('process_max_fds')} > 0.8`,
      meaning: 'a process uses more than 80% of its file descriptors',
      summary: `${processTemplate} is running out of file descriptors`,
      description:
        '{{ $value | humanizePercentage }} of the file descriptor limit is in use. Each connection uses ' +
        'one.',
    },
  ],
};
