/**
 * SVG chart of recent write latency (p50 and p99) on the status page, with failover markers, write counts and
 * failed requests. Each data point is one SVG unit wide, and the browser stretches the chart to the available
 * width.
 */
import { computed } from '@preact/signals';
import type { LatencyTimeSlot } from '../../core/status-snapshot/cluster-snapshot.js';
import { formatCount, formatLatency } from '../components/format.js';
import { Card } from './card.js';
import { snapshotTime, recentClusterEvents, latencyHistory } from './cluster-state.js';
import { latencyToY, latencyScale, splitAtLatencyGaps, formatLatencyTick } from './latency-scale.js';

const height = 190;
const top = 16;
const bottom = 132;
const strip = { top: 146, bottom: 172 };
const minuteStep = 2;
const markedReasons = new Set(['Failover', 'WorkerUnreachable', 'QuorumLost']);
/**
 * The header of the latency chart shows the p50, p99 and write rate over this many of the latest data points.
 * The data point that is still being collected is excluded.
 */
const figureSlots = 3;

/**
 * Index of the current time slot, which is drawn at the right edge. A time slot is the interval over which
 * latencies are aggregated into one data point.
 */
const current = computed(() => Math.floor(snapshotTime.value / latencyHistory.value.slotMs));
const first = computed(() => current.value + 1 - latencyHistory.value.slotsMax);
const minutes = computed(() =>
  Math.round((latencyHistory.value.slotMs * latencyHistory.value.slotsMax) / 60_000),
);
const scale = computed(() => latencyScale(latencyHistory.value.slots));

export function LatencyChart() {
  const figures = summarizeLatency();
  const words = figures.map(({ name, value }) => `${name} ${value}`).join(', ');
  const label = `Write latency in the last ${minutes.value} minutes: ${words}`;
  return (
    <Card name="latency" title="Quorum write latency" note={<Figures figures={figures} />}>
      <svg class="chart" role="img" height={height} aria-label={label}>
        <LatencyAxis />
        <TimeAxis />
        <EventMarkers />
        <Curves />
      </svg>
    </Card>
  );
}

function toY(ms: number): number {
  return Number((bottom - latencyToY(ms, scale.value) * (bottom - top)).toFixed(1));
}

function LatencyAxis() {
  const { low, high } = scale.value;
  return (
    <>
      {Array.from({ length: high - low + 1 }, (_, index) => low + index).map((power) => (
        <g key={power}>
          <line class="grid" x2="100%" y1={toY(10 ** power)} y2={toY(10 ** power)} />
          <text class="end" x={-6} y={toY(10 ** power) + 3.5}>
            {formatLatencyTick(power)}
          </text>
        </g>
      ))}
    </>
  );
}

function TimeAxis() {
  const steps = Array.from({ length: Math.floor(minutes.value / minuteStep) + 1 }, (_, step) => step);
  return (
    <>
      {steps.map((step) => {
        const x = `${100 - (100 * step * minuteStep) / minutes.value}%`;
        return (
          <g key={step}>
            <line class="grid faint" x1={x} x2={x} y1={top} y2={strip.bottom} />
            <text class={step === 0 ? 'end' : 'middle'} x={x} y={height - 4}>
              {step === 0 ? 'now' : `${step * minuteStep} min`}
            </text>
          </g>
        );
      })}
    </>
  );
}

/** Draws markers for failovers, unreachable workers and quorum loss. */
function EventMarkers() {
  const { slotMs, slotsMax } = latencyHistory.value;
  return (
    <>
      {recentClusterEvents.value
        .filter(({ reason, at: when }) => markedReasons.has(reason) && when >= first.value * slotMs)
        .map(({ id, at: when, text }) => (
          <svg key={id} class="mark" x={`${(100 * (when / slotMs - first.value)) / slotsMax}%`}>
            <path d={`M0 ${top}V${strip.bottom}`} />
            <path d={`M-4 ${top - 7}h8l-4 7Z`}>
              <title>{text}</title>
            </path>
          </svg>
        ))}
    </>
  );
}

type ValueOf = (slot: LatencyTimeSlot) => number;
const median: ValueOf = ({ p50 }) => p50 ?? 0;
const slowest: ValueOf = ({ p99 }) => p99 ?? 0;
const none: ValueOf = () => 0;
const written: ValueOf = ({ writes }) => writes;
const all: ValueOf = ({ writes, failed }) => writes + failed;

function Curves() {
  const { slots, slotMs, slotsMax } = latencyHistory.value;
  const runs = splitAtLatencyGaps(slots);
  const max = Math.max(1, ...slots.map(all));
  const line = (points: readonly string[]) => `M${points.join('L')}`;
  const spread = runs.map((run) => line([...pointsOf(run, slowest), ...pointsOf(run, median).reverse()]));
  return (
    <>
      <svg viewBox={`0 0 ${slotsMax} ${height}`} preserveAspectRatio="none">
        <path class="spread" d={spread.join('')} />
        <path class="p99" d={runs.map((run) => line(pointsOf(run, slowest))).join('')} />
        <path class="p50" d={runs.map((run) => line(pointsOf(run, median))).join('')} />
        <path class="writes" d={barsOf(slots, max, none, written)} />
        <path class="failed" d={barsOf(slots, max, written, all)} />
      </svg>
      <text class="middle" x="50%" y={(top + bottom) / 2}>
        {runs.length === 0 ? 'No writes in this period' : ''}
      </text>
      <text class="end" x={-6} y={strip.top + 10}>
        {slots.length === 0 ? '' : `${formatCount(Math.ceil((max * 1_000) / slotMs))}/s`}
      </text>
    </>
  );
}

/**
 * Returns the SVG coordinates of a latency curve, with one point per time interval in `run`. If `run` has
 * only one interval, returns two points that form a short dash, because a single point would be invisible.
 */
function pointsOf(run: readonly LatencyTimeSlot[], valueOf: ValueOf): string[] {
  const shifts = run.length === 1 ? [0.1, 0.9] : [0.5];
  return run.flatMap((slot) => shifts.map((shift) => `${xOf(slot) + shift} ${toY(valueOf(slot))}`));
}

/**
 * Returns the SVG path of the bars below the latency curves, which show the number of requests in each time
 * interval.
 *
 * @param from - Returns the request count at the bottom of an interval's bar. It is nonzero if the bar is
 *   stacked on another.
 * @param to - Returns the request count at the top of the bar.
 */
function barsOf(slots: readonly LatencyTimeSlot[], max: number, from: ValueOf, to: ValueOf): string {
  const levelAt = (requests: number) => strip.bottom - ((strip.bottom - strip.top) * requests) / max;
  return slots
    .filter((slot) => to(slot) > from(slot))
    .map((slot) => {
      const low = levelAt(from(slot));
      // Draw at least one pixel, so that a single request among thousands is visible.
      return `M${xOf(slot) + 0.5} ${low.toFixed(1)}V${Math.min(low - 1, levelAt(to(slot))).toFixed(1)}`;
    })
    .join('');
}

function xOf({ slot }: LatencyTimeSlot): number {
  return slot - first.value;
}

interface Figure {
  name: string;
  value: string;
  /** Line style of the corresponding curve, if any. */
  stroke?: 'solid' | 'dashed';
}

function Figures({ figures }: { figures: readonly Figure[] }) {
  return (
    <span class="figures">
      {figures.map(({ name, value, stroke }) => (
        <span key={name}>
          {stroke === undefined ? null : <span class={`stroke ${stroke}`} aria-hidden="true" />}
          {name} <b>{value}</b>
        </span>
      ))}
    </span>
  );
}

function summarizeLatency(): Figure[] {
  const { slots, slotMs } = latencyHistory.value;
  const recent = slots.filter(({ slot }) => slot < current.value && slot >= current.value - figureSlots);
  const writes = recent.reduce((sum, slot) => sum + slot.writes, 0);
  const failed = slots.reduce((sum, slot) => sum + slot.failed, 0);
  const worst = (valueOf: ValueOf) => formatLatency(writes === 0 ? null : Math.max(...recent.map(valueOf)));
  return [
    { name: 'p50', value: worst(median), stroke: 'solid' },
    { name: 'p99', value: worst(slowest), stroke: 'dashed' },
    { name: 'writes/s', value: formatCount(Math.round(writes / ((figureSlots * slotMs) / 1_000))) },
    { name: `failed requests in ${minutes.value} min`, value: formatCount(failed) },
  ];
}
