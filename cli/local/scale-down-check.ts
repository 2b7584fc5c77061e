/**
 * Checks whether starting fewer workers than before would make data unavailable. Adding workers is always
 * safe. With three replicas, removing one is safe too, because the others rebuild its replicas.
 */
import { commitQuorum, type RingRecord } from '../../core/ring/ring-record.js';

/** Returns an error message if a partition has no quorum among the `started` workers; otherwise ''. */
export function checkScaleDown(ring: RingRecord, started: readonly string[]): string {
  const partitions = ring.partitions.filter(({ epoch }) => epoch > 0);
  const unreachable = partitions.filter(({ voters }) => {
    const present = voters.filter(({ id }) => started.includes(id));
    return present.length < commitQuorum(voters.length);
  });
  if (unreachable.length === 0) return '';
  const ids = new Set(unreachable.flatMap(({ voters }) => voters.map(({ id }) => id)));
  const missing = [...ids].filter((id) => !started.includes(id)).sort();
  return (
    `--workers ${started.length} leaves out ${missing.join(', ')}, without which ${unreachable.length} of ` +
    `${partitions.length} partitions could be neither read nor written: start as many workers as before, ` +
    'and take them away one by one, each when all partitions are fully replicated again'
  );
}
