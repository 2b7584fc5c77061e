/** Declarations of the metrics that every Kvorum process exports. */
import { latencyBuckets } from '../../core/histogram.js';
import { counter, gauge, histogram } from './metric-declarations.js';
import { nonOverloadLimits, overloadLimits } from '../../core/rejections.js';

export const processMetrics = {
  build: gauge(
    'kvorum_build_info',
    'Always 1. The labels are the Kvorum and Node.js versions of the process.',
    { version: [], node: [] },
  ),
  eventLoopDelay: histogram(
    'kvorum_event_loop_delay_seconds',
    'Delay of a timer that fires every 500 ms. Values above 50 ms indicate CPU starvation or garbage ' +
      'collection pauses; above 1 s, the process may be declared dead.',
    latencyBuckets,
  ),
  eventLoopActive: counter(
    'kvorum_event_loop_active_seconds_total',
    'Time that the main thread was busy. A rate near 1 means that it is saturated.',
  ),
  turns: counter(
    'kvorum_event_loop_flushes_total',
    'Event loop iterations that ended by flushing disk or network writes. Under load, one flush serves ' +
      'several requests.',
  ),
  rejections: counter(
    'kvorum_rejections_total',
    'Requests and connections rejected at a limit, counted by the process that the client is connected to. ' +
      `All limits except ${nonOverloadLimits.join(', ')} indicate overload.`,
    { limit: [...overloadLimits, ...nonOverloadLimits] },
  ),
  requestExceptions: counter(
    'kvorum_request_exceptions_total',
    'HTTP requests that failed because of an unexpected exception. The process continues and logs the stack trace. ' +
      'Any increase indicates a bug.',
  ),
  logged: counter(
    'kvorum_messages_logged_total',
    'Log messages by level, including those below the configured level.',
    { level: ['debug', 'info', 'warn', 'error'] },
  ),
};

/** The default prom-client metrics to export, under their standard names. All others are removed. */
export const runtimeMetricNames: ReadonlySet<string> = new Set([
  'process_cpu_user_seconds_total',
  'process_cpu_system_seconds_total',
  'process_cpu_seconds_total',
  'process_start_time_seconds',
  'process_resident_memory_bytes',
  'process_virtual_memory_bytes',
  'process_heap_bytes',
  'process_open_fds',
  'process_max_fds',
  'nodejs_heap_size_total_bytes',
  'nodejs_heap_size_used_bytes',
  'nodejs_external_memory_bytes',
  'nodejs_gc_duration_seconds',
  'nodejs_version_info',
]);
