/** Lists operations in progress, such as failovers and replica moves, with progress and remaining time. */
import type { ClusterSummary } from '../../core/status-snapshot/cluster-snapshot.js';
import { formatDuration } from '../components/format.js';
import { Card } from './card.js';
import { clusterSummary, activeOperations } from './cluster-state.js';
import {
  formatPartitionCount,
  operationProgress,
  operationDescription,
  operationTitle,
} from './state-labels.js';

export function OperationList() {
  return (
    <Card name="works" title="In progress" note={leftText(clusterSummary.value)}>
      <ul>
        {activeOperations.value.length === 0 ? (
          <li class="quiet">{restingText(clusterSummary.value)}</li>
        ) : null}
        {activeOperations.value.map((work) => (
          <li key={`${work.kind} ${work.worker}`} class="work" data-kind={work.kind}>
            <strong>{operationTitle(work)}</strong>
            <span class="text">{operationDescription(work)}</span>
            <span class="track" style={{ '--share': `${Math.round(100 * operationProgress(work))}%` }} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

function leftText({ counts, remainingMs }: ClusterSummary): string {
  const left = Math.max(counts.total - counts.fullyReplicated, counts.moving);
  const rest = remainingMs === null ? '' : `, about ${formatDuration(remainingMs)}`;
  return left === 0 ? '' : `${formatPartitionCount(left)} to go${rest}`;
}

function restingText({ condition, waitingFor }: ClusterSummary): string {
  if (condition === 'stopped') return 'Nothing';
  return waitingFor === null ? 'Nothing: every replica is where it should be.' : `Waiting for ${waitingFor}`;
}
