/** Describes degraded workers, in the same words wherever the status is shown. */

/** Returns one message for each worker that has a suspect, such as `worker-2 is degraded (suspect: disk)`. */
export function describeDegradedWorkers(workers: readonly { id: string; suspect?: string }[]): string[] {
  return workers.flatMap(({ id, suspect }) =>
    suspect === undefined ? [] : `${id} is degraded (suspect: ${suspect})`,
  );
}
