/**
 * Geometry of the ring diagram. Segments run clockwise from a gap at the top that holds the lane labels.
 * Angles are in turns: 0 is the top and 0.25 is the right.
 */

export const ringCenterCoordinate = 200;
/**
 * Size of the gap at the top of the ring diagram, which holds the worker labels, as a fraction of the circle.
 */
export const ringTopGapFraction = 0.03;
/**
 * Maximum number of segments drawn in the ring diagram. If the cluster has more partitions than this, each
 * segment represents several partitions.
 */
export const maxRingSegments = 512;

/** Groups consecutive partitions into at most `maxRingSegments` segments. */
export function groupIntoSegments<Partition>(partitions: readonly Partition[]): Partition[][] {
  const partitionsPerSegment = Math.max(1, Math.ceil(partitions.length / maxRingSegments));
  return Array.from({ length: Math.ceil(partitions.length / partitionsPerSegment) }, (_, index) =>
    partitions.slice(index * partitionsPerSegment, (index + 1) * partitionsPerSegment),
  );
}

/**
 * Returns the angle at which segment `index` of the ring diagram starts, as a fraction of a full circle,
 * clockwise from the top. `count` is the number of segments. Pass `index = count` to get the end of the last
 * segment.
 */
export function segmentStartAngle(index: number, count: number): number {
  return ringTopGapFraction / 2 + (1 - ringTopGapFraction) * (count === 0 ? 0 : index / count);
}

/**
 * Returns the index of the segment at a point, or null if the point is in the gap or there are no segments.
 */
export function segmentIndexAtPoint(x: number, y: number, count: number): number | null {
  const angle = Math.atan2(x - ringCenterCoordinate, ringCenterCoordinate - y) / (2 * Math.PI);
  const turn = angle < 0 ? angle + 1 : angle;
  const index = Math.floor(((turn - ringTopGapFraction / 2) / (1 - ringTopGapFraction)) * count);
  return index >= 0 && index < count ? index : null;
}

export function pointOnCircle(turn: number, radius: number): [x: number, y: number] {
  const angle = 2 * Math.PI * turn;
  return [
    round(ringCenterCoordinate + radius * Math.sin(angle)),
    round(ringCenterCoordinate - radius * Math.cos(angle)),
  ];
}

/** Returns the SVG path of a circular arc. */
export function arcPath(from: number, to: number, radius: number): string {
  const large = to - from > 0.5 ? 1 : 0;
  const [start, end] = [pointOnCircle(from, radius).join(' '), pointOnCircle(to, radius).join(' ')];
  return `M${start}A${radius} ${radius} 0 ${large} 1 ${end}`;
}

/** Returns the SVG path of an annular sector. */
export function sectorPath(from: number, to: number, inner: number, outer: number): string {
  const large = to - from > 0.5 ? 1 : 0;
  const [start, end] = [pointOnCircle(to, inner).join(' '), pointOnCircle(from, inner).join(' ')];
  return `${arcPath(from, to, outer)}L${start}A${inner} ${inner} 0 ${large} 0 ${end}Z`;
}

export interface IndexRange {
  from: number;
  /** Exclusive end index. */
  to: number;
}

/** Returns the runs of consecutive indexes for which `holds` is true. */
export function findMatchingIndexRanges(length: number, holds: (index: number) => boolean): IndexRange[] {
  const runs: IndexRange[] = [];
  for (let index = 0; index < length; index += 1) {
    if (!holds(index)) continue;
    const last = runs.at(-1);
    if (last?.to === index) last.to += 1;
    else runs.push({ from: index, to: index + 1 });
  }
  return runs;
}

const pageStep = 16;

/**
 * Implements keyboard navigation in the ring diagram. Returns the partition to select after `key` is pressed,
 * or null if it is not a navigation key.
 *
 * @param now - The currently selected partition.
 * @param last - The highest partition number.
 */
export function partitionAfterKeyPress(key: string, now: number, last: number): number | null {
  const steps: Record<string, number> = {
    ArrowRight: now + 1,
    ArrowUp: now + 1,
    ArrowLeft: now - 1,
    ArrowDown: now - 1,
    PageUp: now + pageStep,
    PageDown: now - pageStep,
    Home: 0,
    End: last,
  };
  const next = steps[key];
  if (next === undefined) return null;
  return next > last ? 0 : next < 0 ? last : next;
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
