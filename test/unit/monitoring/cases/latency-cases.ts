/** Test cases for the latency alerts. */
import { growing, histogramSeries, seriesName, steady, type AlertCases } from './alert-case.js';

const worker = { instance: 'kv-worker-0' };
const applyLag = seriesName('kvorum_apply_lag_entries', worker);
const file = (name: string) => seriesName('kvorum_store_file_bytes', { file: name, ...worker });
const rejections = (limit: string) => seriesName('kvorum_rejections_total', { ...worker, limit });
const jumps = seriesName('kvorum_clock_jumps_total', worker);

export const latencyCases: Record<string, AlertCases> = {
  KvorumHighWriteLatency: {
    fires: {
      series: histogramSeries('kvorum_quorum_write_duration_seconds', {
        below: 0.5,
        above: 1,
        share: 0.98,
        labels: worker,
      }),
      at: '11m',
      summary: 'Write latency of shop/kv is high',
      description: 'The p99 time until a write is durable on a quorum is 750ms.',
    },
    silent: {
      series: histogramSeries('kvorum_quorum_write_duration_seconds', {
        below: 0.5,
        above: 1,
        share: 0.995,
        labels: worker,
      }),
      at: '11m',
    },
  },
  KvorumSlowDisk: {
    fires: {
      series: histogramSeries('kvorum_log_fsync_duration_seconds', {
        below: 0.1,
        above: 0.2,
        share: 0.98,
        labels: worker,
      }),
      at: '16m',
      labels: worker,
      summary: 'The disk of kv-worker-0 in shop/kv is slow',
      description: 'The p99 log commit latency, including fsync, is 150ms.',
    },
    silent: {
      series: histogramSeries('kvorum_log_fsync_duration_seconds', {
        below: 0.1,
        above: 0.2,
        share: 0.995,
        labels: worker,
      }),
      at: '16m',
    },
  },
  KvorumApplyLagging: {
    fires: {
      series: { [applyLag]: steady(72_000) },
      at: '6m',
      labels: worker,
      summary: 'kv-worker-0 in shop/kv is slow to apply committed entries',
      description:
        '72k committed entries have not been applied to the table. Writes are rejected at 120,000.',
    },
    silent: { series: { [applyLag]: '72000+0x3 54000+0x3' }, at: '6m' },
  },
  KvorumCheckpointLagging: {
    fires: {
      series: { [file('log_wal')]: steady(1_073_741_824), [file('table')]: steady(9e12) },
      at: '16m',
      labels: { file: 'log_wal', ...worker },
      summary: 'Checkpoints on kv-worker-0 in shop/kv are falling behind',
      description: 'The file log_wal has grown to 1GiB.',
    },
    silent: { series: { [file('log_wal')]: steady(5e8), [file('table')]: steady(9e12) }, at: '16m' },
  },
  KvorumOverloaded: {
    fires: {
      series: { [rejections('lock_queue')]: growing(30) },
      at: '7m',
      labels: { ...worker, limit: 'lock_queue' },
      summary: 'kv-worker-0 in shop/kv is overloaded',
      description: 'It rejects 500m requests per second at the limit lock_queue.',
    },
    silent: {
      series: { [rejections('lock_queue')]: '0 30+0x10', [rejections('rate_limit')]: growing(30) },
      at: '9m',
    },
  },
  KvorumEventLoopLagging: {
    fires: {
      series: histogramSeries('kvorum_event_loop_delay_seconds', {
        below: 0.2,
        above: 0.5,
        share: 0.98,
        labels: worker,
      }),
      at: '16m',
      labels: worker,
      summary: 'The event loop of kv-worker-0 in shop/kv is lagging',
      description: 'The p99 event loop delay is 350ms. A pause of 1.5 s can trigger a failover.',
    },
    silent: {
      series: histogramSeries('kvorum_event_loop_delay_seconds', {
        below: 0.2,
        above: 0.5,
        share: 0.995,
        labels: worker,
      }),
      at: '16m',
    },
  },
  KvorumClockJumps: {
    fires: {
      series: { [jumps]: '0 0 2 2' },
      at: '3m',
      labels: worker,
      summary: 'The clock of kv-worker-0 in shop/kv jumped',
      description:
        'The worker dropped its read leases 2 times in the last hour because the host was suspended or ' +
        'its clock was adjusted.',
    },
    silent: { series: { [jumps]: '0 0 2+0x100' }, at: '90m' },
  },
};
