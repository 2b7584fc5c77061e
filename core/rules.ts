/**
 * The named safety rules of the replication protocol.
 *
 * Production code calls `holds('rule')` wherever it enforces a rule, and the call always returns true.
 * Mutation tests disable a rule at one call site at a time with `breakRule`, and the simulation must detect
 * each mutation. A rule that cannot be disabled, or whose violation goes undetected, is not tested.
 * `docs/architecture.md` gives the reason for each rule.
 */

/** The description of each safety rule, by name. */
export const ruleTexts = {
  'ack-after-durable': 'a position is acknowledged only after the transaction that holds it is on disk',
  'fence-before-choice': 'positions count for a choice only when a fence quorum has promised the new epoch',
  'fence-after-pending-appends':
    'a fence is answered only when everything handed to the log before it is durable',
  'choose-greatest-synced': 'the chosen replica has the greatest (syncedEpoch, lastSeq), not the longest log',
  'sync-before-commit': 'a configuration enters the ring only after a majority of its voters was made equal',
  'allocation-must-answer':
    'an epoch is used only if the compare-and-swap that allocated it answered success',
  'one-epoch-one-choice': 'an epoch is allocated anew for each attempt, never used for a second choice',
  'adopted-without-higher-promise':
    'a ring is adopted from workers only if a majority of each partition, or whoever could have joined it, promised nothing above',
  'adopted-without-later-sync':
    'where one disk is missing, a ring is adopted from workers if none of them is synced above it',
  'epochs-follow-clock':
    'who takes over begins at the clock’s value, so that no version comes again after a restore',
  'commit-checks-attempt': 'a configuration is committed only while the partition still carries its attempt',
  'boot-count-in-record': 'a primary serves only under the boot count in the record of the partition itself',
  'store-id-in-record': 'an answer counts for a voter only with the store id in the partition’s record',
  'registration-keeps-identities': 'registering a worker changes no partition’s identities',
  'lead-names-choice': 'an order to lead names what was chosen; a replica that differs refuses it',
  'promise-first':
    'a replica promises an epoch durably before it reports its log to the leader of that epoch',
  'refuse-below-promise': 'a replica obeys no sender below its promise',
  'no-cut-within-synced-epoch': 'within the epoch a replica is synced in nothing is ever cut',
  'append-needs-synced-epoch': 'a backup takes entries only in the epoch that it was synced in',
  'contiguous-prefix': 'an acknowledgement covers a contiguous prefix; an entry after a gap is refused',
  'fence-waits-for-grants': 'a fence is answered when the read leases granted have run out or were released',
  'fenced-primary-stops': 'a primary that promised a higher epoch serves nothing more',
  'grant-echoes-send-time': 'a lease counts from the moment its request was sent, which the grant echoes',
  'lease-release-names-epoch': 'the release of a lease cancels only the grant of the epoch it names',
  'no-lease-after-release': 'a primary that released its leases takes none again in that epoch',
  'quiet-after-restart': 'a restarted replica answers no fence until the grants it forgot have run out',
  'list-joins-memory':
    'a listing joins what is committed and not in the table yet, looked at in the same turn',
  'cut-partitions-bound-the-page':
    'a page ends where the first partition that was cut short ends, whatever the others hold',
  'more-time-is-heard': 'a key ends only if it is still due when its end is written',
  'ttl-clock-is-persisted':
    'a partition with pending TTLs records its clock, so a restart does not reset them',
  'renewal-only-extends': 'a renewal extends an existing TTL or claim, and never makes a key expire',
  'retry-returns-first-result':
    'a retried put with a TTL returns its first result, unless it acquires a lock',
  'expiry-matches-version':
    'a listing reports a key as permanent only if the listed version has no expiry time',
  'one-holder-for-a-job': 'a job that somebody holds is handed out to nobody else, whoever was primary then',
  'claims-are-versions':
    'a job has another version with each claim, so nobody finishes it who does not hold it',
  'attempts-are-counted': 'the attempt count of a job survives the release or expiry of its claim',
  'attempts-are-limited': 'a job is not delivered again after its last permitted attempt',
  'dead-letter-keeps-job': 'the log entry that removes a job from its queue also stores it as a dead letter',
  'delayed-job-not-early': 'a delayed job is not delivered before its delay has passed',
  'tied-keys-go-first': 'a key ends only once nothing is tied to it any more',
  'txn-sees-in-flight': 'a transaction looks at the newest state, writes in flight included',
  'feed-committed-only': 'whoever watches is told of committed entries alone',
  'feed-without-gaps': 'a watch goes on where it was, or is told that something is missing',
  'cursor-after-delivery': 'a watch cursor never covers a change that is still queued for its watcher',
  'watch-needs-quorum': 'a watch counts as up to date only if the primary has a lease or a quorum',
  'positions-name-epochs': 'a position that was told counts only if the log still has its epoch there',
  'lease-checked-after-read': 'the lease is checked after the value was read',
  'fresh-confirmation': 'a read without a lease is confirmed by requests sent after it arrived',
  'clocks-compared': 'a wall clock that runs away from the monotonic one drops the leases held',
  'peer-clocks-heard': 'a machine whose clock has fallen behind those of other workers drops the leases held',
  'lease-ends-with-stream': 'a lease counts only while the stream to the backup that granted it lasts',
  'lease-for-reads': 'a primary answers reads only with a lease or a confirmation',
  'confirmed-where-asked': 'a worker that was told to confirm its reads answers none by a lease',
  'no-entry-is-a-read': 'an answer that adds no entry waits and is checked as a read is',
  'not-applied-needs-ring': '“not applied” is said only by a configuration in the ring that lacks the entry',
  'lost-place-is-lasting': 'a primary whose append failed never serves in that epoch again',
  'restart-loses-place': 'a restarted primary serves only after a new configuration names its new boot count',
  'delete-at-promise': 'a replica is deleted only by a record whose epoch is at or above its promise',
  'promise-survives-delete': 'the promise of a deleted replica stays',
  'apply-committed-only': 'only entries known to be committed are applied to the table',
  'commit-needs-synced-epoch':
    'a commit position counts only if received in the epoch the replica is synced in',
  'commit-quorum': 'an entry is committed when a majority of the voters, the primary among them, holds it',
  'voters-only': 'learners never count in a quorum',
  'commit-after-durable-here': 'the primary’s own log counts for a commit only when it is durable',
  'copy-before-log': 'a full copy is staged durably before the log switches to it',
  'memory-of-acks':
    'a replica that holds less than its peers saw it acknowledge counts as having lost its disk',
  'boot-count-remembered': 'a store that comes back with a boot count seen before is an older image',
  'commit-known-by-choice': 'a chosen replica that lacks a known commit position stops the failover',
  'committed-reads': 'only committed state is readable',
  'known-rows-follow-table': 'what a primary remembers of a row is replaced when the table shows a newer one',
  'idempotency-before-precondition': 'an idempotency key is looked up before any precondition',
  'idempotency-in-flight': 'a repeated request that meets its first try in flight gets that try’s outcome',
  'log-time-by-monotonic-clocks':
    'the time by which idempotency keys are forgotten goes on from the newest entry, whatever wall clocks show',
  'awake-time-only': 'time in which a process was stopped does not age idempotency keys',
  'no-writes-from-standstill':
    'a write that may have waited while its worker stood still is refused: its idempotency key may be forgotten',
  'young-keys-stay': 'no number of idempotency keys pushes out one that is younger than a minute',
  'divergence-two-sided': 'logs part at the lower of the two ends of the newest common epoch',
  'home-on-every-stream': 'a stream from a copy of the cluster, which has another home, is refused',
  'store-names-worker': 'a store that belongs to another worker is not opened',
  'addresses-of-this-home': 'addresses that a store brought from another home are not dialled',
  'no-vote-until-compared':
    'a store that was opened votes only once a controller or all other voters have compared it',
  'older-image-by-runs': 'a store that lacks a run, or log transactions, that it once told of has no vote',
  'vote-needs-known-home': 'a store that was last confirmed in a copy of the cluster has no vote',
  'give-up-needs-quorum':
    'a store is given up, and a replica deleted, only while a fence quorum is in sync without it',
  'put-aside-until-whole':
    'files put aside are deleted only for want of room, while a quorum of every partition is in sync elsewhere',
  'committed-never-cut': 'entries that are known to be committed are never cut for a leader that lacks them',
  'delete-by-order': 'a replica is deleted only when the controller orders it',
  'emptied-is-silent':
    'a replica that was emptied because its log was damaged has no vote until it was filled again',
  'fence-store-ids': 'a fence counts only answers with the store ids in the record',
  'loss-needs-code':
    'a partition begins anew with fewer disks than a quorum only by the code that stands for just this loss',
  'stale-fence-refused': 'a worker refuses a fence based on an older ring than it stores',
  'no-impossible-epoch':
    'an epoch far above all that is known, and above what clocks count to, is neither promised nor taken over',
  'strangers-are-not-followed':
    'a worker takes entries, rings and judgements of its disk only from workers that its ring names',
  'access-never-older':
    'a worker never takes an older document of who may do what: a right that was taken away stays away',
  'guard-before-new-entry':
    'the transaction that writes the first entry of a new format makes earlier releases refuse the file',
  'gate-needs-every-worker':
    'the ring allows a new format of data only while every worker is there and reads it',
  'partitions-go-to-able-workers': 'a worker that cannot read what the ring allows gets no partitions',
  'past-committed-only': 'what is read from a log afterwards, for a backup or a history, is committed',
  'backup-without-gaps': 'a backup lacks no entry between the rows that it has read and its mark',
  'manifest-after-files': 'a backup gets its manifest when all of its files are there, up to the mark',
  'own-folder-for-each-life': 'a copy of a cluster never writes into the folder of its origin’s backups',
  'retention-counts-good': 'only good backups count where old ones are deleted',
  'retention-counts-past': 'a backup whose date is still to come pushes out none, and stays',
  'newest-backup-stays': 'the newest good backup is never deleted',
  'files-outlive-manifest': 'the files of a backup stay for two days after its manifest',
  'log-tells-gaps': 'entries that were never archived are a gap which the next mark of the log tells of',
  'log-mark-after-files': 'a mark of the archived log is written when the files of all partitions go so far',
  'log-without-gaps': 'a backup is brought only to a mark to which the archived log leads without a gap',
  'log-keeps-its-base':
    'the backup from which the oldest instants are reached stays, and so does the log from there on',
  'mark-needs-hold': 'a mark stands only if each primary still held its writes when all others had answered',
  'mark-needs-lease': 'a primary vouches for a mark only with the right to answer a read',
  'mark-needs-commit': 'a mark stands only if each of its positions was committed in its epoch',
  'restored-before-ring':
    'the first ring of what is restored names only stores that came into being with their part of the backup',
  'restore-needs-empty-store': 'a backup never takes the place of data, or of a store that a ring names',
  'returned-only-as-compared':
    'a key comes back out of a backup only if it still is as it was when the two were compared',
  'ended-stays-away': 'a key whose time is over does not come back out of a backup into a store that runs',
  'chosen-stays-voter': 'the chosen replica is a voter of the new configuration',
} as const;

export type RuleName = keyof typeof ruleTexts;

/** The disabled rules. Each predicate returns whether its rule is disabled at the current call site. */
const broken = new Map<RuleName, () => boolean>();

/** Returns true unless a test has disabled the rule. */
export function holds(rule: RuleName): boolean {
  return broken.size === 0 || broken.get(rule)?.() !== true;
}

/**
 * Disables a rule until `mendRules` is called, at all call sites or at those that `isHere` selects. For tests
 * only.
 */
export function breakRule(rule: RuleName, isHere: () => boolean = () => true): void {
  broken.set(rule, isHere);
}

/** Enables all rules again. For tests only. */
export function mendRules(): void {
  broken.clear();
}
