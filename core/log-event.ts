/**
 * Stable identifiers of log entries. An entry that code, a runbook or a test depends on has an `event` field
 * with one of these values. The text of a log message may change in any release, but these values do not.
 */
export type LogEventName =
  // Controller
  | 'controller_halted'
  | 'data_loss_accepted'
  | 'learner_added'
  | 'learner_dropped'
  | 'log_archive_stalled'
  | 'partitions_reconfigured'
  | 'quorum_lost'
  | 'reconfiguration_failed'
  | 'reconfiguration_started'
  | 'ring_created'
  | 'worker_not_started'
  | 'worker_recovered'
  | 'worker_degraded'
  | 'worker_restored'
  | 'worker_unreachable'
  // Controller and worker
  | 'vote_suspended'
  // Worker
  | 'access_policy_rejected'
  | 'certificate_loaded'
  | 'certificate_rejected'
  | 'corruption_detected'
  | 'plaintext_clients'
  | 'request_failed'
  | 'store_quarantined'
  | 'store_replacement_required'
  | 'store_unquarantined'
  | 'unquarantine_rejected';

/** The structured fields of a log entry that a state machine emits. */
export type LogFields = Record<string, string | number | boolean> & { event?: LogEventName };
