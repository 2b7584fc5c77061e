/**
 * The classes of writes, in the order in which a disk rejects them as it fills up. No class can use the space
 * that the later ones need.
 *
 * - `put`: adds data.
 * - `lock`: creates a small key with a TTL. The application that deletes data may need a lock first.
 * - `catchUp`: committed entries that a follower has missed.
 * - `update`: changes only metadata, such as the claim of a job or the renewal of a TTL.
 * - `delete`: frees space.
 */
export const writeClasses = ['put', 'lock', 'catchUp', 'update', 'delete'] as const;
export type WriteClass = (typeof writeClasses)[number];

/** The level of a disk is the first class that it accepts. */
export const diskLevels = [...writeClasses, 'none'] as const;
export type DiskLevel = (typeof diskLevels)[number];

export function levelAccepts(level: DiskLevel, writeClass: WriteClass): boolean {
  return level === 'put' || diskLevels.indexOf(level) <= diskLevels.indexOf(writeClass);
}
