/** Plans the workloads and durations of a comparison benchmark. Performs no measurements. */
import type { Workload } from '../load/closed-loop.js';

export interface PlannedWorkload extends Workload {
  title: string;
  /** Restricts the workload to these client counts. Null runs it at every requested count. */
  onlyAt: readonly number[] | null;
}

export const workloads: readonly PlannedWorkload[] = [
  { name: 'put-256', title: 'PUT, 256-byte values', valueBytes: 256, readShare: 0, onlyAt: null },
  { name: 'get-256', title: 'GET, 256-byte values', valueBytes: 256, readShare: 1, onlyAt: null },
  { name: 'put-4096', title: 'PUT, 4-KiB values', valueBytes: 4_096, readShare: 0, onlyAt: [64, 256] },
  {
    name: 'mixed-1024',
    title: '80 % GET, 20 % PUT, 1-KiB values',
    valueBytes: 1_024,
    readShare: 0.8,
    onlyAt: [64, 256],
  },
];

/** Endpoints that serve one specific comparison and run only a subset of the measurements. */
const doorsLimited: Readonly<Record<string, { workloads: string[]; onlyAt: readonly number[] }>> = {
  'kvorum-primary': { workloads: ['put-256', 'get-256'], onlyAt: [1, 64, 256] },
  'kvorum-3': { workloads: ['put-256', 'get-256'], onlyAt: [1, 64, 256] },
  'kvorum-3-primary': { workloads: ['put-256'], onlyAt: [64] },
  'etcd-any': { workloads: ['put-256', 'get-256'], onlyAt: [1, 64, 256] },
  'etcd-json': { workloads: ['put-256', 'get-256'], onlyAt: [64, 256] },
  'etcd-json-any': { workloads: ['put-256'], onlyAt: [64] },
};

export interface Step {
  workload: PlannedWorkload;
  clients: number;
}

/** Returns the ordered measurements for one endpoint in one round. */
export function stepsOf(door: string, clients: readonly number[]): Step[] {
  const limited = doorsLimited[door];
  return workloads
    .filter(({ name }) => limited?.workloads.includes(name) ?? true)
    .flatMap((workload) =>
      clients
        .filter((count) => workload.onlyAt?.includes(count) ?? true)
        .filter((count) => limited?.onlyAt.includes(count) ?? true)
        .map((count) => ({ workload, clients: count })),
    );
}

/** Estimated overhead outside the measurements, per system start and per step. */
const secondsPerStart = 54;
const secondsPerStep = 0.4;

/** Returns the duration per measurement, at least 0.5 seconds, for a total run time of about `minutes`. */
export function secondsPerMeasurement(
  minutes: number,
  shape: { rounds: number; systems: number; steps: number; idleSeconds: number },
): number {
  const { rounds, systems, steps, idleSeconds } = shape;
  const beside = systems * (rounds * secondsPerStart + idleSeconds + 6) + rounds * steps * secondsPerStep;
  return Math.max(0.5, (minutes * 60 - beside) / (rounds * steps));
}
