/** Startup code shared by the worker's child processes that access a backup target. */
import { targetSpecOf } from '../../core/backup/target-spec.js';
import { openTarget } from './open-target.js';
import type { Target } from './target.js';

/** Registers the IPC message handler, and exits the process when the worker disconnects. */
export function beginChild(take: (message: unknown) => void): void {
  process.on('message', take);
  process.on('disconnect', () => process.exit(0));
}

/**
 * Opens the target that a controller command specifies.
 *
 * @param text - A `TargetSpec` as JSON.
 * @throws Error if it is malformed, which is unexpected because the controller validates it.
 */
export function orderedTarget(text: string): Promise<Target> {
  const spec = targetSpecOf(JSON.parse(text));
  if (spec === null) throw new Error('the target is malformed');
  return openTarget(spec);
}
