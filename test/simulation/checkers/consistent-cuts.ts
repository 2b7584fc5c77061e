/**
 * Checks consistent cuts across partitions: a cut that includes a write must include every write that was
 * acknowledged before that write started.
 */
import type { ConsistentCut } from '../../../core/backup/consistent-cut.js';
import { mergeAttempts, formatVersion, type Finding, type HistoryCall } from './history.js';

interface Applied {
  name: string;
  partition: number;
  seq: number;
  invokedAt: number;
  returnedAt: number;
}

export function checkConsistentCuts(
  history: readonly HistoryCall[],
  cuts: readonly ConsistentCut[],
): Finding {
  const writes = mergeAttempts(history).calls.flatMap(appliedIn);
  for (const { positions } of cuts) {
    const seqs = new Map(positions.map(({ partition, seq }) => [partition, seq]));
    const isBelow = ({ partition, seq }: Applied) => seq <= (seqs.get(partition) ?? 0);
    const latest = writes.filter(isBelow).reduce<Applied | null>(later, null);
    const missing = writes.find((write) => !isBelow(write) && write.returnedAt < (latest?.invokedAt ?? 0));
    if (latest === null || missing === undefined) continue;
    return `a consistent cut has ${latest.name}, but lacks ${missing.name}, which was acknowledged before that write started`;
  }
  return undefined;
}

function later(one: Applied | null, other: Applied): Applied {
  return one === null || other.invokedAt > one.invokedAt ? other : one;
}

function appliedIn({ kind, key, partition, invokedAt, returnedAt, result }: HistoryCall): Applied[] {
  if (kind === 'read' || result.type !== 'applied') return [];
  const { version } = result;
  const name = `${formatVersion(version)} of ${key} in partition ${partition}`;
  return [{ name, partition, seq: version.seq, invokedAt, returnedAt }];
}
