/**
 * Measures how long conditions have held continuously across the controller's planning passes. A condition
 * that is not queried during a pass is reset.
 */
export class ConditionTimer {
  private readonly since = new Map<string, number>();
  private touched = new Set<string>();

  lastsMs(key: string, now: number): number {
    this.touched.add(key);
    const since = this.since.get(key) ?? now;
    this.since.set(key, since);
    return now - since;
  }

  /** Whether no condition was queried in the last pass. */
  get isEmpty(): boolean {
    return this.since.size === 0;
  }

  /** Ends a pass, and resets the conditions that were not queried in it. */
  sweep(): void {
    for (const key of this.since.keys()) {
      if (!this.touched.has(key)) this.since.delete(key);
    }
    this.touched = new Set();
  }
}
