/** The data that writer-process.ts writes, shared with the tests that verify it. */
export const writtenPartitions = [1, 2, 3, 4];

export function writtenValue(partition: number, seq: number): string {
  return `${partition}:${seq}:`.repeat(1 + (seq % 60));
}
