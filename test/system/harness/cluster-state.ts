/** Reads the state of a real cluster from its controller, and waits for the cluster to settle. */
import type * as Status from '../../../core/control/status/cluster-status.js';
import { planPlacement } from '../../../core/ring/placement.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { until } from '../../support/until.js';

export interface WorkerStatus extends Status.WorkerStatus {
  /** Process ID of the worker, or null if the controller is not connected to it. */
  pid: number | null;
}

export interface ClusterState extends Status.ClusterStatus {
  workers: WorkerStatus[];
  controller: { pid: number };
}

/**
 * Time for which a balanced placement must remain unchanged. The controller does not publish its target, and
 * may pass through another balanced placement between two batches of primary moves.
 */
const stableMs = 600;

async function fetchJson<T>(url: string): Promise<T> {
  // The server may close an idle connection unnoticed while a test runs a command synchronously.
  const reply = await fetch(url, { headers: { Connection: 'close' }, signal: AbortSignal.timeout(20_000) });
  if (!reply.ok) throw new Error(`${url} returned ${reply.status}: ${await reply.text()}`);
  return (await reply.json()) as T;
}

export function fetchClusterState(controller: string): Promise<ClusterState> {
  return fetchJson(`${controller}/v1/status`);
}

/** Returns the reason why the controller still has work to do, or null if it has none. */
function pendingWork(state: ClusterState, ring: RingRecord, down: readonly string[]): string | null {
  const members = state.workers.filter(({ id }) => !down.includes(id));
  const absent = members.find((worker) => worker.state !== 'ready' || worker.pid === null);
  if (absent !== undefined) return `${absent.id} is ${absent.pid === null ? 'disconnected' : absent.state}`;
  const { total, fullyReplicated, moving } = state.partitions;
  if (total === 0 || fullyReplicated < total || moving > 0) return state.message;
  const current = ring.partitions.map(({ primary, voters }) => [
    ...new Set([primary, ...voters].map(({ id }) => id)),
  ]);
  const { partitionCount, replicationFactor } = ring;
  const located = members.map(({ id, zone }) => ({ id, zone, node: ring.members[id]?.node ?? '' }));
  const misplaced = planPlacement({ members: located, partitionCount, replicationFactor, current }).findIndex(
    ({ primary, voters }, partition) =>
      current[partition]?.[0] !== primary || voters.some((id) => current[partition]?.includes(id) !== true),
  );
  return misplaced < 0 ? null : `partition ${misplaced} does not have its desired placement`;
}

/**
 * Waits until all workers are ready, all partitions are fully replicated in their desired placement, no
 * reconfiguration is running, and all workers have received that placement.
 *
 * @param options.down - The workers that are expected to stay down.
 * @param options.log - Returns process output for the timeout message.
 * @param options.check - Runs before each poll. A failed assertion in it ends the wait.
 */
export function waitUntilSettled(
  controller: string,
  { down = [], log, check }: { down?: readonly string[]; log: () => string; check?: () => void },
): Promise<ClusterState> {
  let stable: { epochs: string; ringVersion: number; since: number } | null = null;
  return until(
    () => `a settled cluster\n${log()}`,
    async (observe) => {
      check?.();
      const previous = stable;
      stable = null;
      const state = observe(await fetchClusterState(controller));
      const ring = await fetchJson<RingRecord>(`${controller}/v1/ring`);
      if (observe({ pending: pendingWork(state, ring, down), state }).pending !== null) return false;
      const epochs = ring.partitions.map(({ epoch, attempt }) => `${epoch}/${attempt}`).join();
      const now = performance.now();
      stable = previous?.epochs === epochs ? previous : { epochs, ringVersion: ring.version, since: now };
      const { ringVersion, since } = stable;
      const isPublished = state.workers.every(
        (one) => down.includes(one.id) || one.ringVersion >= ringVersion,
      );
      return isPublished && now - since >= stableMs && state;
    },
    240_000,
  );
}
