/** Summarizes which workers can be restarted safely. */
import type { WorkerId } from '../ring/ring-record.js';
import type { RestartSafetySnapshot } from './cluster-snapshot.js';

const namesMax = 3;

export function formatRestartSafety(workers: readonly ({ id: WorkerId } & RestartSafetySnapshot)[]): string {
  const kept = workers.filter(({ safe }) => !safe);
  const [first] = kept;
  if (first === undefined) return workers.length === 0 ? '' : 'Any one worker can be restarted now.';
  const names = kept.map(({ id }) => id);
  const last = names.at(-1) ?? '';
  const listed = names.length === 1 ? last : `${names.slice(0, -1).join(', ')} and ${last}`;
  const who = names.length <= namesMax ? listed : `${names.length} workers`;
  const isAll = kept.length === workers.length;
  return `${isAll ? 'No worker should' : `${who} should not`} be restarted now: ${first.reason}.`;
}
