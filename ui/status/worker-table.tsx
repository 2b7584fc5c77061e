/** Table of workers with their replica counts, lag, free disk space and restart safety. */
import type { ComponentChildren } from 'preact';
import { describeDegradedWorkers } from '../../core/status-snapshot/degraded-message.js';
import type { WorkerSnapshot, WorkerState } from '../../core/status-snapshot/cluster-snapshot.js';
import { formatRestartSafety } from '../../core/status-snapshot/restart-safety-message.js';
import { DescriptionListItem, Icon } from '../components/layout.js';
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatList,
  missingValueText,
} from '../components/format.js';
import { Card } from './card.js';
import {
  heartbeatAges,
  snapshotTime,
  clusterSummary,
  selectedWorker,
  selectWorker,
  workers,
} from './cluster-state.js';
import { formatBackupStatus } from './state-labels.js';

/** SVG path data of the icon that the worker table shows for each worker state. */
const glyphs: Record<WorkerState, string> = {
  ready: 'M8 2a6 6 0 1 1 0 12a6 6 0 1 1 0-12Z',
  starting:
    'M8 2.8a5.2 5.2 0 1 1 0 10.4a5.2 5.2 0 1 1 0-10.4ZM8 4.6a3.4 3.4 0 1 0 0 6.8a3.4 3.4 0 1 0 0-6.8Z',
  degraded: 'M8 2a6 6 0 1 1 0 12a6 6 0 1 1 0-12ZM8 4v8a4 4 0 0 0 0-8Z',
  suspected: 'M8 1.5L15 14.2H1ZM7.2 6h1.6v4H7.2ZM7.2 11h1.6v1.6H7.2Z',
  unreachable: 'M3.6 2L8 6.4L12.4 2L14 3.6L9.6 8L14 12.4L12.4 14L8 9.6L3.6 14L2 12.4L6.4 8L2 3.6Z',
  leaving: 'M2 7h7V3.4L14.4 8L9 12.6V9H2Z',
  draining: 'M7 2h2v7h3.6L8 14.4L3.4 9H7Z',
};
const maxVisibleRows = 12;
const titles = {
  worker: 'Worker',
  state: 'State',
  primaries: 'Primaries',
  replicas: 'Replicas',
  lag: 'Lag',
  writes: 'Writes/s',
  disk: 'Disk',
  heartbeat: 'Last heartbeat',
  restart: 'Restart',
} as const;

export function WorkerTable() {
  const all = workers.value;
  return (
    <Card name="workers" title="Workers" note={formatSummary(all)}>
      <div class="many">
        {/* Explicit ARIA roles preserve table semantics when narrow screens use a non-table layout. */}
        <table role="table">
          <caption class="unseen">Workers; select one to see its lane on the ring</caption>
          <thead role="rowgroup">
            <tr role="row">
              {Object.entries(titles).map(([name, title]) => (
                <th key={name} scope="col" role="columnheader" class={name}>
                  {title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody role="rowgroup">
            {sortForDisplay(all).map((worker) => (
              <Row key={worker.id} worker={worker} index={all.indexOf(worker)} />
            ))}
          </tbody>
        </table>
      </div>
      <MaintenanceSummary />
    </Card>
  );
}

/**
 * Returns the workers in display order. If the table is long enough to need scrolling, workers that are not
 * ready are moved to the top. Otherwise the order is unchanged.
 */
function sortForDisplay(all: readonly WorkerSnapshot[]): WorkerSnapshot[] {
  const isReady = ({ state }: WorkerSnapshot) => state === 'ready';
  if (all.length <= maxVisibleRows) return [...all];
  return [...all.filter((worker) => !isReady(worker)), ...all.filter(isReady)];
}

/** Summarizes restart safety and backup status, which administrators check before maintenance. */
function MaintenanceSummary() {
  const { backup } = clusterSummary.value;
  const restart = formatRestartSafety(workers.value.map(({ id, restart: found }) => ({ id, ...found })));
  return (
    <dl class="facts answers">
      {restart === '' ? null : <DescriptionListItem name="Restart">{restart}</DescriptionListItem>}
      {backup === undefined ? null : (
        <DescriptionListItem name="Backup">
          <span class={backup.state === 'late' || backup.state === 'failed' ? 'late' : ''}>
            {formatBackupStatus(backup, snapshotTime.value)}
          </span>
        </DescriptionListItem>
      )}
    </dl>
  );
}

function Row({ worker, index }: { worker: WorkerSnapshot; index: number }) {
  const { id, url, zone, state, diskFull, disk, writesPerSecond, restart } = worker;
  const max = (name: 'primaries' | 'replicas') => Math.max(1, ...workers.value.map((one) => one[name]));
  return (
    <tr role="row" data-state={state}>
      <Cell name="worker">
        <button
          type="button"
          class="pick ending"
          title={[url, zone].filter((text) => text !== '').join(', zone ')}
          aria-pressed={selectedWorker.value === id}
          onClick={() => selectWorker(id)}
        >
          <bdi>{id}</bdi>
        </button>
      </Cell>
      <Cell name="state">
        <Icon path={glyphs[state]} />
        {diskFull ? 'disk full' : state}
      </Cell>
      <Cell name="primaries">
        <Bar value={worker.primaries} max={max('primaries')} />
      </Cell>
      <Cell name="replicas">
        <Bar value={worker.replicas} max={max('replicas')} />
      </Cell>
      <Cell name="lag" modifier={worker.behind > 0 && state !== 'unreachable' ? 'kept' : ''}>
        {formatLag(worker)}
      </Cell>
      <Cell name="writes">{writesPerSecond === null ? missingValueText : formatCount(writesPerSecond)}</Cell>
      <Cell name="disk" modifier={diskFull ? 'late' : ''}>
        {disk === null ? (
          missingValueText
        ) : (
          <span title={`${formatBytes(disk.used)} used`}>{formatBytes(disk.free)} free</span>
        )}
      </Cell>
      <HeartbeatCell index={index} />
      <Cell name="restart" modifier={restart.safe ? '' : 'kept'}>
        {restart.safe ? 'safe' : 'unsafe'}
      </Cell>
    </tr>
  );
}

interface CellProps {
  name: keyof typeof titles;
  modifier?: string;
  children: ComponentChildren;
}

function Cell({ name, modifier = '', children }: CellProps) {
  return (
    <td role="cell" class={`${name} ${modifier}`} data-title={titles[name]}>
      {children}
    </td>
  );
}

/**
 * The table cell with the time since a worker's last heartbeat. It is a separate component, because it
 * updates more often than the rest of the row.
 */
function HeartbeatCell({ index }: { index: number }) {
  const age = heartbeatAges.value[index] ?? null;
  const isLate = age !== null && age > clusterSummary.value.heartbeatTimeoutMs;
  return (
    <Cell name="heartbeat" modifier={isLate ? 'late' : ''}>
      {age === null ? missingValueText : age < 1_000 ? 'now' : `${formatDuration(age)} ago`}
    </Cell>
  );
}

/** Displays a number above a bar scaled to the column's maximum. */
function Bar({ value, max }: { value: number; max: number }) {
  return (
    <span class="bar" style={{ '--share': `${Math.round((100 * value) / max)}%` }}>
      {formatCount(value)}
    </span>
  );
}

function formatLag({ state, behind, lagEntries }: WorkerSnapshot): string {
  if (state === 'unreachable' || state === 'starting') return missingValueText;
  if (behind === 0) return lagEntries === 0 ? 'in sync' : formatCount(lagEntries);
  return `${formatCount(behind)} behind`;
}

function formatSummary(all: readonly WorkerSnapshot[]): string {
  if (all.length === 0) return 'no workers yet';
  const ready = all.filter(({ state }) => state === 'ready').length;
  const missing = all.filter(({ state }) => state === 'unreachable').map(({ id }) => id);
  const lost = missing.length === 0 ? '' : `; ${formatList(missing.slice(0, 3))} unreachable`;
  return [`${ready} of ${all.length} ready${lost}`, ...describeDegradedWorkers(all)].join('; ');
}
