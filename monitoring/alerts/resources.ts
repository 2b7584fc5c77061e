/** Resource alerts: disk space, file descriptors, certificate expiry and rejected configuration. */
import { select, theProcess } from '../alert.js';
import type { AlertGroup } from '../alert.js';

const free = select('kvorum_disk_free_bytes');
const size = select('kvorum_disk_size_bytes');

export const resourceAlerts: AlertGroup = {
  name: 'kvorum-resources',
  about: 'will it last',
  alerts: [
    {
      name: 'KvorumDiskFull',
      severity: 'critical',
      holdsFor: '30s',
      expr: `${select('kvorum_disk_full')} == 1`,
      meaning: 'a worker refuses new values for want of room',
      summary: `The disk of ${theProcess} is full`,
      description:
        'It refuses new values (507), takes deletions, serves reads, and hands its primaries over.',
    },
    {
      name: 'KvorumDiskNearlyFull',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${free} / ${size} < 0.15`,
      meaning: 'a disk has less than 15 % left',
      summary: `The disk of ${theProcess} is nearly full`,
      description:
        '{{ $value | humanizePercentage }} of it is left. When nothing is left, new values are refused.',
    },
    {
      name: 'KvorumDiskFillsSoon',
      severity: 'warning',
      holdsFor: '1h',
      expr: `predict_linear(${free}[6h], 4 * 86400) < 0 and ${free} / ${size} < 0.5`,
      meaning: 'a disk that is half full will be full within four days, as it grew for six hours',
      summary: `The disk of ${theProcess} will be full within days`,
      description: 'If it goes on growing as during the last 6 hours, it will be full within 4 days.',
    },
    {
      name: 'KvorumCertificateEnds',
      severity: 'warning',
      holdsFor: '1h',
      expr: `0 < ${select('kvorum_certificate_end_timestamp_seconds')} < time() + 30 * 86400`,
      meaning: 'the certificate that clients see ends within 30 days, and nobody has renewed it',
      summary: `The certificate of ${theProcess} ends soon`,
      description: 'It should have been renewed by now. Once it has ended, no client connects by TLS.',
    },
    {
      name: 'KvorumConfigurationRejected',
      severity: 'warning',
      holdsFor: '2m',
      expr: `${select('kvorum_configuration_rejected')} == 1`,
      meaning: 'a worker rejects its access policy or its TLS certificate',
      summary: `${theProcess} rejects its {{ $labels.kind }}`,
      description: 'The intended configuration is not in effect. The log of the worker gives the reason.',
    },
    {
      name: 'KvorumFileDescriptors',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${select('process_open_fds')} / ${select('process_max_fds')} > 0.8`,
      meaning: 'a process may soon accept no more connections',
      summary: `${theProcess} runs out of file descriptors`,
      description:
        '{{ $value | humanizePercentage }} of those it may have are open. Each connection takes one.',
    },
  ],
};
