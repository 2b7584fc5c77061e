/**
 * Decides when and by how much the log file shrinks.
 *
 * The number of free blocks rises and falls with every compaction, so only blocks that stayed free for a whole
 * period count as surplus. They are removed in small transactions between the commits of log entries.
 */
import { statfsSync } from 'node:fs';
import { diskReserveBytes, scarceReserveShare } from '../../../core/replication/state/disk-pressure.js';
import type { LogBlockAllocator } from './log-block-allocator.js';
import type { LogShrinkPlan } from './log-rows.js';

/** Smallest surplus that is returned to the disk, in blocks (16 MiB). */
const minSurplusBlocks = 4_096;
/** Number of blocks that one transaction removes (2 MiB). Commits of log entries wait for it. */
const blocksPerStep = 512;
/**
 * Replaces both limits while disk space is scarce. The table may then need the
 * space to apply deletions, and a larger step might not fit into the WAL.
 */
const scarceBlocks = 64;

export class LogShrinker {
  /** Number of blocks that remain to be removed. */
  private surplus = 0;

  constructor(private readonly slots: LogBlockAllocator) {}

  get isActive(): boolean {
    return this.surplus > 0;
  }

  /**
   * Returns the next step, or null if there is nothing to remove. While the shrinker is not active, each call
   * ends a period of observation.
   *
   * @param isScarce - The result of {@link isDiskSpaceScarce}.
   */
  nextStep(isScarce = false): LogShrinkPlan | null {
    const unused = this.slots.takeLowestFreeCount();
    if (!this.isActive && unused >= (isScarce ? scarceBlocks : minSurplusBlocks)) this.surplus = unused;
    const plan = this.slots.planShrink(this.surplus, isScarce ? scarceBlocks : blocksPerStep);
    this.surplus = plan === null ? 0 : this.surplus - plan.removed;
    return plan;
  }

  /** Stops shrinking until the end of the next period. Call it if a step fails. */
  cancel(): void {
    this.surplus = 0;
  }
}

/**
 * Returns whether the disk that holds `file` is so full that even a small surplus must be returned to it.
 *
 * @param reserveLimitBytes - The configured limit of the disk reserve.
 */
export function isDiskSpaceScarce(file: string, reserveLimitBytes: number): boolean {
  try {
    const { bavail, blocks, bsize } = statfsSync(file);
    return bavail * bsize < scarceReserveShare * diskReserveBytes(reserveLimitBytes, blocks * bsize);
  } catch {
    // If the file is inaccessible, the store's own writes will report it.
    return false;
  }
}
