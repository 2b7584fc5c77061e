/** Builds the SVG paths of the ring diagram: the outer band of partition states, and the worker lanes. */
import type { PartitionSnapshot, PartitionState } from '../../core/status-snapshot/cluster-snapshot.js';
import { arc, band, consecutiveRuns, segmentStartAngle } from './ring-geometry.js';
import { partitionStates } from './state-labels.js';

const bandInner = 174;
export const bandOuter = 190;
const movingRadius = 195;
const lanesOuter = 164;
export const lanesInner = 90;
const laneMax = 18;
/** Inner and outer band radius by state, so that unhealthy states differ in shape as well as color. */
const shapes: Record<PartitionState, [inner: number, outer: number]> = {
  full: [bandInner, bandOuter],
  few: [bandInner, bandInner + 9],
  under: [bandInner, bandInner + 9],
  leaderless: [bandInner, bandOuter],
  noQuorum: [bandInner, bandOuter + 8],
  unreported: [bandInner + 6, bandInner + 10],
  new: [bandInner + 6, bandInner + 10],
};

type Segments = readonly (readonly PartitionSnapshot[])[];

export const backgroundPath = band(segmentStartAngle(0, 1), segmentStartAngle(1, 1), bandInner, bandOuter);

/** Returns the most severe state among the partitions in a segment. */
export function mostSevereState(segment: readonly PartitionSnapshot[]): PartitionState {
  const ranks = segment.map(({ state }) => partitionStates.indexOf(state));
  return partitionStates[Math.max(0, ...ranks)] ?? 'full';
}

/** Returns one path for all segments in state `wanted`. */
export function bandPath(states: readonly PartitionState[], wanted: PartitionState): string {
  const { length } = states;
  // With many segments, widen unhealthy ones so that they stand out.
  const space = length <= 128 ? 0.06 : wanted === 'full' ? 0.12 : -0.2;
  const [inner, outer] = shapes[wanted];
  return states
    .map((state, index) =>
      state === wanted
        ? band(
            segmentStartAngle(index + space, length),
            segmentStartAngle(index + 1 - space, length),
            inner,
            outer,
          )
        : '',
    )
    .join('');
}

export function movingPath(segments: Segments): string {
  return segmentArcs(segments, ({ moving }) => moving, movingRadius, 0.15);
}

/** Returns arcs over the segments that contain a matching partition, inset by `space` at both ends. */
export function segmentArcs(
  segments: Segments,
  predicate: (partition: PartitionSnapshot) => boolean,
  radius: number,
  space = 0.08,
): string {
  const { length } = segments;
  return consecutiveRuns(length, (index) => segments[index]?.some(predicate) === true)
    .map(({ from, to }) =>
      arc(segmentStartAngle(from + space, length), segmentStartAngle(to - space, length), radius),
    )
    .join('');
}

/** Returns the radius and spacing of lane `position` out of `lanes`. Lane 0 is the outermost. */
export function laneAt(position: number, lanes: number): { radius: number; pitch: number } {
  const pitch = Math.min(laneMax, (lanesOuter - lanesInner) / lanes);
  return { radius: lanesOuter - pitch * (position + 0.5), pitch };
}
