/**
 * Checks whether starting fewer workers than before would make data unavailable. Adding workers is always
 * safe. With three replicas, removing one is safe too, because the others rebuild its replicas.
 */
import { commitQuorumSize, type RingRecord } from '../../core/ring/ring-record.js';

/** Returns an error message if a partition has no quorum among the `started` workers; otherwise ''. */
export function checkScaleDown(ring: RingRecord, started: readonly string[]): string {
  const partitions = ring.partitions.filter(({ epoch }) => epoch > 0);
  const unreachable = partitions.filter(({ voters }) => {
    const present = voters.filter(({ id }) => started.includes(id));
    return present.length < commitQuorumSize(voters.length);
  });
  if (unreachable.length === 0) return '';
  const ids = new Set(unreachable.flatMap(({ voters }) => voters.map(({ id }) => id)));
  const missing = [...ids].filter((id) => !started.includes(id)).sort();
  return (
    `--workers ${started.length} omits ${missing.join(', ')}, without which ${unreachable.length} of ` +
    `${partitions.length} partitions would lose their quorum: start the previous number of workers, ` +
    'then remove one at a time, waiting for full replication after each'
  );
}
