/**
 * Circular diagram of all partitions on the status page. The outermost band shows the state of each partition
 * by shape and color.
 *
 * Inside that band, each worker has a concentric circle, called a lane. The lane is thick at partitions for
 * which the worker is the primary, and thin where the worker is a follower. Keyboard users step through the
 * partitions as with a slider.
 */
import { computed } from '@preact/signals';
import type {
  PartitionSnapshot,
  WorkerState,
  PartitionState,
} from '../../core/status-snapshot/cluster-snapshot.js';
import { formatCount } from '../components/format.js';
import { Card } from './card.js';
import { partitions, selectedPartition, selectedWorker, selectPartition, workers } from './cluster-state.js';
import { KeyLookup } from './key-lookup.js';
import {
  arcPath,
  ringCenterCoordinate,
  partitionAfterKeyPress,
  pointOnCircle,
  segmentIndexAtPoint,
  groupIntoSegments,
  segmentStartAngle,
  sectorPath,
  findMatchingIndexRanges,
} from './ring-geometry.js';
import { describePartition, partitionStates, partitionLabels, abbreviateWorkerId } from './state-labels.js';

const bandInner = 174;
const bandOuter = 190;
const movingRadius = 195;
const lanesOuter = 164;
const lanesInner = 90;
const laneMax = 18;
/**
 * Inner and outer radius of a partition's segment in the ring diagram, for each partition state. Different
 * radii make states distinguishable by shape, not only by color.
 */
const shapes: Record<PartitionState, [inner: number, outer: number]> = {
  full: [bandInner, bandOuter],
  few: [bandInner, bandInner + 9],
  under: [bandInner, bandInner + 9],
  leaderless: [bandInner, bandOuter],
  noQuorum: [bandInner, bandOuter + 8],
  unreported: [bandInner + 6, bandInner + 10],
  new: [bandInner + 6, bandInner + 10],
};

const backgroundPath = sectorPath(segmentStartAngle(0, 1), segmentStartAngle(1, 1), bandInner, bandOuter);

/**
 * Maximum number of lanes (the concentric circles, one per worker) that can be told apart. With more workers,
 * only the selected worker gets a lane.
 */
const lanesMax = 12;
const segments = computed(() => groupIntoSegments(partitions.value));
const states = computed(() => segments.value.map(mostSevereState));
/**
 * Number of partitions that one segment of the ring diagram represents. It exceeds 1 only in large clusters.
 */
const partitionsPerSegment = computed(() => segments.value[0]?.length ?? 1);

export function RingDiagram() {
  return (
    <Card name="ring" title="Hash ring" note={noteText()}>
      <Dial />
      <Legend />
      <KeyLookup />
    </Card>
  );
}

function noteText(): string {
  if (partitions.value.length === 0) return '';
  const lanes =
    workers.value.length <= lanesMax
      ? 'one lane per worker; thick marks primaries'
      : 'select a worker to see its replicas';
  const size = partitionsPerSegment.value;
  return size === 1 ? lanes : `${lanes}; ${size} partitions per segment`;
}

function Dial() {
  const last = partitions.value.length - 1;
  const picked = selectedPartition.value;
  return (
    <svg
      viewBox="0 0 400 400"
      class="dial"
      role="slider"
      tabindex={0}
      aria-label="Partition"
      aria-valuemin={0}
      aria-valuemax={Math.max(0, last)}
      aria-valuenow={picked ?? 0}
      aria-valuetext={describeSelection(picked)}
      onKeyDown={keyPressed}
      onClick={clicked}
    >
      <path class="ground" d={backgroundPath} />
      <Lanes />
      <Band />
      {picked === null ? null : <path class="needle" d={needlePath(picked)} />}
      <CenterLabel />
    </svg>
  );
}

function describeSelection(picked: number | null): string {
  if (picked !== null) return describePartition(picked, partitions.value[picked], workers.value);
  return partitions.value.length === 0 ? 'The ring is not initialized yet' : 'No partition selected';
}

function Band() {
  return (
    <>
      {partitionStates.map((state) => (
        <path key={state} class={`segment ${state}`} d={bandPath(state)} />
      ))}
      <path class="moving" d={segmentArcs(({ moving }) => moving, movingRadius, 0.15)} />
    </>
  );
}

function Lanes() {
  const all = workers.value.map(({ id, state }, worker) => ({ id, state, worker }));
  const shown = all.length <= lanesMax ? all : all.filter(({ id }) => id === selectedWorker.value);
  return (
    <g>
      {shown.map((lane, position) => (
        <Lane key={lane.id} {...lane} position={position} lanes={shown.length} />
      ))}
    </g>
  );
}

interface LaneProps {
  id: string;
  state: WorkerState;
  /** The worker's index in the cluster snapshot. Partitions refer to their replicas by this index. */
  worker: number;
  position: number;
  lanes: number;
}

function Lane({ id, state, worker, position, lanes }: LaneProps) {
  const { radius, pitch } = laneAt(position, lanes);
  const [x, y] = pointOnCircle(0, radius);
  const isDim = selectedWorker.value !== null && selectedWorker.value !== id;
  const where = (predicate: (partition: PartitionSnapshot) => boolean) => segmentArcs(predicate, radius);
  return (
    <g class={`lane ${state} ${isDim ? 'dim' : ''}`}>
      <path class="rail" d={arcPath(segmentStartAngle(0, 1), segmentStartAngle(1, 1), radius)} />
      <path
        class="backup"
        d={where(({ voters }) => voters.includes(worker))}
        stroke-width={Math.max(1.5, pitch * 0.2)}
      />
      <path
        class="learner"
        d={where(({ learners }) => learners.includes(worker))}
        stroke-width={Math.max(1.5, pitch * 0.3)}
      />
      <path d={where(({ primary }) => primary === worker)} stroke-width={pitch * 0.62} />
      <text x={x} y={y}>
        {abbreviateWorkerId(id)}
      </text>
    </g>
  );
}

/** Center label: the number of partitions in the most severe current state. */
function CenterLabel() {
  const all = partitions.value;
  const worst = partitionStates.findLast((name) => all.some(({ state }) => state === name));
  if (worst === undefined) {
    return (
      <text x={ringCenterCoordinate} y={ringCenterCoordinate}>
        not initialized
      </text>
    );
  }
  return (
    <>
      <text class={`big ${worst}`} x={ringCenterCoordinate} y={ringCenterCoordinate}>
        {formatCount(all.filter(({ state }) => state === worst).length)}
      </text>
      <text x={ringCenterCoordinate} y={ringCenterCoordinate + 20}>
        of {formatCount(all.length)} partitions
      </text>
      <text x={ringCenterCoordinate} y={ringCenterCoordinate + 36}>
        {partitionLabels[worst]}
      </text>
    </>
  );
}

function Legend() {
  const all = partitions.value;
  const countOf = (name: PartitionState) => all.filter(({ state }) => state === name).length;
  const items = [
    ...partitionStates.map((name) => ({ name, words: partitionLabels[name], count: countOf(name) })),
    { name: 'moving', words: 'moving', count: all.filter(({ moving }) => moving).length },
  ].filter(({ count }) => count > 0);
  return (
    <ul class="legend" aria-label="Partitions by state">
      {items.map(({ name, words, count }) => (
        <li key={name}>
          <span class={`swatch ${name}`} aria-hidden="true" />
          <b>{formatCount(count)}</b> {words}
        </li>
      ))}
    </ul>
  );
}

function needlePath(partition: number): string {
  const segment = Math.floor(partition / partitionsPerSegment.value);
  const turn = segmentStartAngle(segment + 0.5, segments.value.length);
  return `M${pointOnCircle(turn, lanesInner - 6).join(' ')}L${pointOnCircle(turn, bandOuter + 8).join(' ')}`;
}

function keyPressed(event: KeyboardEvent): void {
  if (event.key === 'Escape') selectPartition(null);
  const last = partitions.value.length - 1;
  const next = last < 0 ? null : partitionAfterKeyPress(event.key, selectedPartition.value ?? -1, last);
  if (next === null) return;
  event.preventDefault();
  selectPartition(next);
}

function clicked(event: MouseEvent): void {
  const { left, top, width, height } = (event.currentTarget as Element).getBoundingClientRect();
  const x = ((event.clientX - left) / width) * 2 * ringCenterCoordinate;
  const y = ((event.clientY - top) / height) * 2 * ringCenterCoordinate;
  const segment = segmentIndexAtPoint(x, y, segments.value.length);
  const isMiddle = Math.hypot(x - ringCenterCoordinate, y - ringCenterCoordinate) < lanesInner - 10;
  if (segment === null || isMiddle) return selectPartition(null);
  // Among the segment's partitions, select the one that determines its color.
  const offset = segments.value[segment]?.findIndex(({ state }) => state === states.value[segment]) ?? 0;
  selectPartition(segment * partitionsPerSegment.value + offset);
}

/** Returns the most severe state among the partitions in a segment. */
function mostSevereState(segment: readonly PartitionSnapshot[]): PartitionState {
  const ranks = segment.map(({ state }) => partitionStates.indexOf(state));
  return partitionStates[Math.max(0, ...ranks)] ?? 'full';
}

/**
 * Returns one SVG path that draws all segments in the state `wanted` in the ring diagram's outer band. A
 * segment represents one or more consecutive partitions.
 */
function bandPath(wanted: PartitionState): string {
  const { length } = states.value;
  // With many segments, widen unhealthy ones so that they stand out.
  const space = length <= 128 ? 0.06 : wanted === 'full' ? 0.12 : -0.2;
  const [inner, outer] = shapes[wanted];
  const angle = (index: number) => segmentStartAngle(index, length);
  const sector = (index: number) => sectorPath(angle(index + space), angle(index + 1 - space), inner, outer);
  return states.value.map((state, index) => (state === wanted ? sector(index) : '')).join('');
}

/**
 * Returns an SVG path of arcs at `radius` in the ring diagram. The arcs cover every segment (a group of
 * consecutive partitions) in which at least one partition matches `predicate`.
 *
 * @param space - The gap to leave at each end of an arc, as a fraction of one segment.
 */
function segmentArcs(predicate: (partition: PartitionSnapshot) => boolean, radius: number, space = 0.08) {
  const { length } = segments.value;
  return findMatchingIndexRanges(length, (index) => segments.value[index]?.some(predicate) === true)
    .map(({ from, to }) =>
      arcPath(segmentStartAngle(from + space, length), segmentStartAngle(to - space, length), radius),
    )
    .join('');
}

/**
 * Returns the radius of a worker's lane (its concentric circle in the ring diagram), and the distance between
 * adjacent lanes as `pitch`.
 *
 * @param position - The index of the lane, counted from the outside.
 * @param lanes - The total number of lanes.
 */
function laneAt(position: number, lanes: number): { radius: number; pitch: number } {
  const pitch = Math.min(laneMax, (lanesOuter - lanesInner) / lanes);
  return { radius: lanesOuter - pitch * (position + 0.5), pitch };
}
