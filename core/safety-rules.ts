/**
 * The named safety rules of the replication protocol.
 *
 * Production code calls `isRuleEnabled('rule')` wherever it enforces a rule, and the call always returns true.
 * Mutation tests disable a rule at one call site at a time with `disableRule`, and the simulation must detect
 * each mutation. A rule that cannot be disabled, or whose violation goes undetected, is not tested.
 * `docs/internals/safety.md` explains how the rules fit together.
 */

/** The description of each safety rule, by name. */
export const safetyRules = {
  // Reconfiguration
  'epoch-allocation-confirmed':
    'A controller uses an epoch only if the compare-and-swap that allocated it reported success.',
  'one-leader-per-epoch':
    'Each reconfiguration attempt allocates a new epoch and selects at most one leader in it.',
  'reserved-epoch-has-one-owner': 'A controller uses only its own share of the reserved epochs.',
  'reserved-epoch-used-once': 'A controller uses a reserved epoch at most once for each partition.',
  'election-keeps-voters': 'A change of voters never uses a reserved epoch.',
  'election-needs-settled-voters':
    'A partition uses no reserved epoch while the ring shows a pending reconfiguration of it.',
  'reservation-needs-confirmed-ring':
    'Epochs are reserved only after a fence quorum of every partition was compared with the ring.',
  'merge-keeps-reset': 'Merging two rings never revives a configuration from before an accepted data loss.',
  'unverified-boots-tracked': 'A controller tracks the position of a disk that only its peers have approved.',
  'approval-needs-earlier-boot':
    'A worker approves the disk of a peer only if it knows a position from an earlier boot.',
  'approval-carries-promises': 'A worker that only its peers have approved also keeps their promises.',
  'fence-carries-boot-history': 'A controller checks a relayed fence response for a rolled-back disk.',
  'standby-yields':
    'A controller without the Lease acts only while the workers report no preferred controller.',
  'epochs-follow-clock':
    'A new controller raises the epoch counter to the wall clock, so no version is reused after a restore.',
  'fence-before-selection': 'A leader is selected only after a fence quorum has promised the new epoch.',
  'fence-after-pending-appends': 'A replica responds to a fence only after all earlier appends are durable.',
  'fence-store-ids': 'A fence response counts only if its store ID is in the partition record.',
  'stale-fence-rejected': 'A worker rejects a fence that is based on an older ring than its own.',
  'select-greatest-synced':
    'The selected leader has the greatest (syncedEpoch, lastSeq), not the longest log.',
  'leader-has-known-commits':
    'A failover stops if the selected leader lacks an entry that is known to be committed.',
  'leader-stays-voter': 'The selected leader is a voter of the new configuration.',
  'lead-matches-selection':
    'A replica rejects a lead command unless its store and log position are the selected ones.',
  'sync-before-commit':
    'A configuration is committed only after a majority of its voters is in sync with the leader.',
  'commit-checks-attempt':
    'A configuration is committed only while its reconfiguration is still the pending one.',
  'boot-count-in-record': 'A primary serves only under the boot count in the partition record.',
  'store-id-in-record': 'A response counts as a vote only if its store ID is in the partition record.',
  'registration-keeps-identities':
    'Registering a worker does not change the replica identities of any partition.',
  'ring-recovery-checks-promises':
    'A ring is recovered from workers only if their promises rule out a later configuration with other voters.',
  'ring-recovery-checks-synced-epochs':
    'With one disk missing, a ring is recovered only if no other replica is synced in a later epoch.',
  'data-loss-needs-token':
    'Unsafe recovery of a partition requires the confirmation token for exactly that data loss.',

  // Replication
  'ack-after-durable': 'A follower acknowledges an entry only after it is durable.',
  'promise-first':
    'A replica makes its promise durable before it reports its log to the leader of that epoch.',
  'reject-below-promise': 'A replica rejects messages from an epoch below its promise.',
  'append-needs-synced-epoch': 'A follower appends entries only in the epoch in which it is synced.',
  'contiguous-prefix': 'An acknowledgement covers a contiguous log prefix; an entry after a gap is rejected.',
  'no-truncation-in-synced-epoch':
    'A replica never truncates its log within the epoch in which it is synced.',
  'committed-never-truncated': 'A replica never truncates entries that it knows to be committed.',
  'divergence-two-sided': 'Two logs diverge at the lower of their ends in the latest common epoch.',
  'commit-quorum':
    'An entry is committed when a majority of the voters, including the primary, has stored it.',
  'voters-only': 'Learners never count toward a quorum.',
  'commit-after-local-durable':
    'The log of the primary counts toward a commit only up to its durable position.',
  'commit-needs-synced-epoch':
    'A follower accepts a commit position only from the epoch in which it is synced.',
  'apply-committed-only': 'Only committed entries are applied to the table.',
  'snapshot-before-log': 'A transferred snapshot is staged durably before the log switches to it.',
  'fenced-primary-stops': 'A primary stops serving when it promises a higher epoch.',
  'failed-append-ends-leadership': 'A primary whose append failed never serves in that epoch again.',
  'restart-ends-leadership':
    'A restarted primary serves only after a new configuration records its new boot count.',
  'not-applied-needs-ring':
    'A write is reported as not applied only if a committed configuration lacks its entry.',

  // Reads and read leases
  'committed-reads': 'Reads observe only committed state.',
  'lease-for-reads': 'A primary serves a read only under a read lease or after a quorum round.',
  'fresh-confirmation': 'A quorum read counts only requests that were sent after the read arrived.',
  'quorum-reads-ignore-leases': 'A worker in the quorum read mode never serves a read under a lease.',
  'no-op-write-is-a-read': 'A write that appends no entry is confirmed in the same way as a read.',
  'lease-checked-after-read': 'The read lease is checked after the value has been read.',
  'grant-echoes-send-time': 'A read lease starts when its request was sent, and the grant echoes that time.',
  'fence-waits-for-grants':
    'A replica responds to a fence only after the leases that it granted have expired or were released.',
  'fence-waits-after-restart':
    'A restarted replica responds to no fence until the leases from its previous boot have expired.',
  'lease-release-matches-epoch': 'A lease release cancels only the grant of the epoch that it specifies.',
  'no-lease-after-release': 'A primary that has released its leases acquires none again in that epoch.',
  'lease-ends-with-connection':
    'A read lease is dropped when the connection to the granting follower closes.',
  'clock-jump-drops-leases':
    'A worker drops its leases when its wall clock diverges from its monotonic clock.',
  'clock-lag-drops-leases': 'A worker drops its leases when its clock falls behind the clocks of its peers.',
  'row-cache-follows-table': 'A cached row is replaced when a newer version is applied to the table.',
  'list-includes-unapplied':
    'A listing atomically includes the committed entries that are not yet applied to the table.',
  'partial-results-bound-page':
    'A result page ends at the first key at which the result of any partition was truncated.',
  'txn-sees-in-flight': 'A transaction reads the latest state, including writes in flight.',

  // Cross-partition transactions
  'vote-after-intent-commit': 'A participant votes only after its intent is committed.',
  'locks-loaded-at-takeover': 'A new primary restores the locks of all intents before it serves requests.',
  'prepare-locks-read-keys': 'A participant also locks the keys that a transaction only checks or reads.',
  'writes-wait-for-locks': 'A write or a single-partition transaction waits for conflicting locks.',
  'expiry-waits-for-locks': 'A key does not expire while it is locked.',
  'decision-waits-for-locks':
    'The coordinator partition evaluates its own part only when its keys are unlocked.',
  'reads-wait-for-locks': 'A linearizable read waits for an exclusive lock on its key.',
  'lists-wait-for-locks':
    'A listing waits for exclusive locks in its range, even on keys that do not exist yet.',
  'unlock-after-resolve-commit': 'The keys of an intent stay locked until its resolve is committed.',
  'attempt-id-has-epoch': 'An attempt ID contains the epoch, so that the next primary cannot reuse it.',
  'resolve-after-decision-commit':
    'A commit is sent to the participants only after the decision is committed.',
  'no-timeout-after-decision': 'An attempt is never aborted once its decision is in the log.',
  'no-decision-after-abort': 'An attempt that has been aborted is never decided.',
  'intents-never-time-out':
    'A participant discards an intent only on an abort from the coordinator partition.',
  'inquiry-waits-for-attempt': 'An inquiry about a running attempt is not answered.',
  'presumed-abort-needs-lease':
    'A primary presumes an abort only under a read lease or after a quorum round.',
  'stray-vote-is-inquiry': 'A vote for an attempt that is not running is answered like an inquiry.',
  'commit-matches-token':
    'A commit applies only the intent that voted, not one that a duplicate prepare created.',
  'ack-after-resolve-commit': 'A participant acknowledges a resolve only after it is committed.',
  'record-outlives-intents': 'A commit record is kept until every participant has acknowledged its resolve.',
  'participants-inquire': 'A participant that holds locks asks for the outcome until it learns it.',
  'records-loaded-at-takeover': 'A new primary loads all commit records before it answers an inquiry.',
  'retry-checked-at-decision': 'The idempotency key is checked again in the step that appends the decision.',
  'retry-checked-before-conditions':
    'A transaction is rejected only if no other copy of its request has committed.',
  'reply-after-resolve': 'A transaction is acknowledged only after every participant has applied it.',
  'read-locks-validated': 'A read-only transaction restarts if a participant has lost its locks.',
  'validation-needs-lease':
    'A participant validates read locks only under a read lease or after a quorum round.',
  'validation-matches-token': 'Read locks are valid only if they have been held since the vote.',
  'waiting-prepares-are-ordered': 'An attempt that waits for locks takes them in ascending partition order.',
  'coordinator-is-highest-partition': 'The coordinator partition is the last one in the lock order.',
  'second-attempt-waits':
    'An attempt that follows a conflict waits for its locks instead of restarting again.',
  'protocol-entries-obey-write-pause':
    'No entry of a cross-partition transaction is appended while writes are paused for a consistent cut.',
  'resolve-admitted-on-low-disk': 'An intent can be resolved on a disk that accepts only deletes.',

  // Idempotent retries
  'idempotency-before-precondition': 'The idempotency key is looked up before any precondition is evaluated.',
  'idempotency-in-flight':
    'A retry whose first attempt is still in flight receives the outcome of that attempt.',
  'log-time-is-monotonic':
    'Idempotency records expire by the log time, which advances by monotonic clocks only.',
  'log-time-excludes-pauses': 'A process pause does not age idempotency records.',
  'no-writes-after-long-pause':
    'A worker rejects writes that may have waited through a long pause, as their records may have expired.',
  'idempotency-min-ttl-enforced': 'An idempotency record is never evicted before its minimum TTL.',
  'multiplexed-write-keeps-idempotency-key':
    'A multiplexed write has its own idempotency key, so a retry is applied once however it is sent.',
  'retry-returns-first-result':
    'A retried put with a TTL returns its first result, unless it acquires a lock.',

  // TTLs and queues
  'expiry-rechecks-ttl':
    'A key or job claim expires only if it was not renewed before the expiry is written.',
  'ttl-clock-is-persisted':
    'A partition with pending TTLs persists its clock, so a restart does not reset them.',
  'renewal-only-extends':
    'A renewal extends an existing TTL or claim, and never adds a TTL to a permanent key.',
  'one-claim-per-job': 'A claimed job is not delivered to another consumer, even after a failover.',
  'claim-changes-version':
    'Each claim changes the version of a job, so only the current consumer can complete it.',
  'attempts-are-counted': 'The attempt count of a job survives the release or expiry of its claim.',
  'attempts-are-limited': 'A job is not delivered again after its last permitted attempt.',
  'dead-letter-keeps-job': 'The log entry that removes a job from its queue also stores it as a dead letter.',
  'delayed-job-not-early': 'A delayed job is not delivered before its delay has passed.',

  // Watches
  'feed-committed-only': 'Watchers receive only committed entries.',
  'feed-without-gaps': 'A watch resumes at its last position, or reports a gap.',
  'cursor-after-delivery': 'A watch cursor never covers a change that is still queued for its watcher.',
  'watch-needs-quorum': 'A watch is reported as up to date only if the primary has a read lease or a quorum.',
  'position-matches-epoch': 'A reported position is valid only if the log still has the same epoch there.',

  // Stale, lost and cloned disks
  'no-vote-until-verified':
    'After a start, a local store votes only once a controller or all other voters have verified it.',
  'stale-disk-has-no-vote':
    'A local store that lacks a boot or log transactions that it reported earlier does not vote.',
  'boot-count-not-reused': 'A local store that reuses an earlier boot count is treated as stale.',
  'lost-acks-detected':
    'A replica that lacks entries that it has acknowledged is treated as having lost its disk.',
  'discarded-log-has-no-vote':
    'A replica whose corrupt log was discarded does not vote until it has been rebuilt.',
  'store-matches-worker': 'A worker does not open a local store that belongs to another worker.',
  'peer-matches-deployment':
    'A peer connection from a clone of the cluster, which has another deployment ID, is rejected.',
  'addresses-match-deployment':
    'A worker does not dial addresses that were stored under another deployment ID.',
  'vote-needs-known-deployment':
    'A local store that was last verified in a clone of the cluster does not vote.',

  // Deletion of data
  'discard-needs-quorum':
    'A local store is quarantined, or a replica deleted, only while a fence quorum is in sync without it.',
  'quarantine-retained':
    'Quarantined files are deleted only under disk pressure, while every partition has a quorum in sync.',
  'delete-needs-command': 'A replica is deleted only on a command from the controller.',
  'delete-at-promise':
    'A replica is deleted only if the epoch of the partition record is at or above its promise.',
  'promise-survives-delete': 'The promise of a replica is retained after the replica is deleted.',

  // Security
  'epoch-in-range':
    'An epoch far above both the known epochs and the wall clock is neither promised nor accepted.',
  'non-members-rejected':
    'A worker accepts entries, rings and reports about its disk only from members of its ring.',
  'policy-version-monotonic':
    'A worker never accepts an older access policy, so a revoked permission stays revoked.',

  // Upgrades
  'format-guard-before-entry':
    'The transaction that writes the first entry of a new format makes older releases reject the file.',
  'format-gate-needs-all-workers':
    'The ring enables a new data format only while every worker is up and supports it.',
  'placement-needs-format-support':
    'A worker that cannot read the enabled data format is assigned no partitions.',

  // Availability under partial failures
  'degraded-primary-replaced': 'A degraded worker loses its primaries.',
  'degraded-worker-not-ready': 'A degraded worker reports that it is not ready.',
  'degraded-replicas-rebuilt': 'The replicas of a worker that stays degraded are rebuilt on other workers.',
  'eviction-needs-quorum': 'A degraded primary is fenced only if the other voters form a working quorum.',
  'all-disk-queues-measured': 'The health signal covers log reads and table writes as well as log syncs.',
  'only-outliers-degraded': 'A worker is degraded only if it is much slower than the others.',
  'busy-worker-not-degraded': 'A worker is not degraded for a delay that its load explains.',
  'rejoin-after-delay': 'A worker that has failed regains its primaries only after a period without faults.',

  // Backups and restores
  'cut-needs-write-pause':
    'A consistent cut is valid only if every primary paused writes until all primaries had responded.',
  'cut-needs-lease': 'A primary confirms a consistent cut only under a read lease or after a quorum round.',
  'cut-needs-commit': 'A consistent cut is valid only if each of its positions was committed in its epoch.',
  'history-committed-only': 'Backups and version history read only committed entries from the log.',
  'backup-without-gaps':
    'A backup contains every entry between the rows that it has read and its consistent cut.',
  'manifest-after-files': 'The manifest of a backup is written only after all of its files.',
  'directory-per-incarnation': 'A clone of a cluster never writes to the backup directory of the original.',
  'retention-counts-successful': 'Retention counts only successful backups.',
  'retention-counts-past': 'Retention neither counts nor deletes a backup that is dated in the future.',
  'latest-backup-retained': 'The latest successful backup is never deleted.',
  'files-outlive-manifest': 'The files of a backup are retained for two days after its manifest is deleted.',
  'archive-records-gaps': 'The next restore point records a gap if entries were never archived.',
  'archive-ends-at-rollback':
    "The log archive continues only if every primary's log has the entries of the latest restore point and backup.",
  'restore-point-after-files':
    'A restore point is written only after the log of every partition is archived up to it.',
  'replay-without-gaps':
    'A restore point is used only if the log archive leads from a backup to it without a gap.',
  'base-backup-retained':
    'The base backup of the oldest restore point is retained, along with the log archive after it.',
  'restored-before-ring':
    'The initial ring of a restored cluster lists only local stores that have loaded their part of the backup.',
  'restore-needs-empty-store': 'A restore never replaces existing data or a local store that a ring lists.',
  'restore-keeps-intents':
    'A restore includes the intents of transactions that are committed but not resolved.',
  'restore-checks-commit-record':
    'A backup reader applies an intent only if the same recovery point has a commit record with its token.',
  'key-restore-is-conditional':
    'A key is restored only if it has not changed since it was compared with the backup.',
  'expired-keys-not-restored': 'An expired key is not restored into a running cluster.',
} as const;

export type SafetyRuleName = keyof typeof safetyRules;

/** The disabled rules. Each predicate returns whether its rule is disabled at the current call site. */
const disabledRules = new Map<SafetyRuleName, () => boolean>();

/** Returns true unless a test has disabled the rule. */
export function isRuleEnabled(rule: SafetyRuleName): boolean {
  return disabledRules.size === 0 || disabledRules.get(rule)?.() !== true;
}

/**
 * Turns off a safety rule of the replication protocol until `enableAllRules` is called. Mutation tests use
 * this to verify that a violation of the rule is detected.
 *
 * @param isHere - Called each time the rule is checked. The rule is off for that check if it returns true. By
 *   default, the rule is off everywhere.
 */
export function disableRule(rule: SafetyRuleName, isHere: () => boolean = () => true): void {
  disabledRules.set(rule, isHere);
}

/** Enables all rules again. For tests only. */
export function enableAllRules(): void {
  disabledRules.clear();
}
