/**
 * Records the latest process start (boot) that this worker has seen of each peer, in order to detect a peer
 * whose disk was rolled back. There is one record per disk. When a peer's disk is replaced, the record of the
 * old disk is kept, because that disk may be attached again.
 */
import type { PeerBootRecord } from '../../protocol/messages/log-writer-command.js';
import type { LastKnownBoot } from '../../protocol/model/boot-history.js';
import type { LocalStoreId, WorkerId } from '../../ring/ring-record.js';

/** Maximum number of local stores tracked per worker. The most recently seen are kept. */
export const maxTrackedLocalStores = 4;

interface PeerPosition extends LastKnownBoot {
  storeId: LocalStoreId;
  /** The first boot of this local store that this process knew to have a vote, or null if there is none. */
  firstVotingBootId: string | null;
}

export class PeerBootHistory {
  /** The latest boot of each local store, by worker. The most recently seen is last. */
  private readonly runs = new Map<WorkerId, PeerBootRecord[]>();

  /** The write position that each worker last reported for its current local store. This is not persisted. */
  private readonly positions = new Map<WorkerId, PeerPosition>();

  positionOf(id: WorkerId, storeId: LocalStoreId): PeerPosition | undefined {
    const known = this.positions.get(id);
    return known?.storeId === storeId ? known : undefined;
  }

  recordPosition(id: WorkerId, storeId: LocalStoreId, run: LastKnownBoot, votes: boolean): void {
    const before = this.positionOf(id, storeId);
    // Ignore a message that arrived out of order.
    if (before?.bootId === run.bootId && before.position > run.position) return;
    const firstVotingBootId = before?.firstVotingBootId ?? (votes ? run.bootId : null);
    this.positions.set(id, { storeId, ...run, firstVotingBootId });
  }

  remember(run: PeerBootRecord): void {
    const others = (this.runs.get(run.id) ?? []).filter(({ storeId }) => storeId !== run.storeId);
    this.runs.set(run.id, [...others, { ...run }].slice(-maxTrackedLocalStores));
  }

  /** Returns the latest boot of a specific local store. */
  of(id: WorkerId, storeId: LocalStoreId): PeerBootRecord | undefined {
    return this.runs.get(id)?.find((run) => run.storeId === storeId);
  }

  /** Returns the latest boot of the worker's most recently seen local store. */
  latest(id: WorkerId): PeerBootRecord | undefined {
    return this.runs.get(id)?.at(-1);
  }

  all(): PeerBootRecord[] {
    return [...this.runs.values()].flat();
  }
}
