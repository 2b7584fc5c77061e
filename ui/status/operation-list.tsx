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
  const operations = activeOperations.value;
  return (
    <Card name="works" title="In progress" note={formatRemaining(clusterSummary.value)}>
      <ul>
        {operations.length === 0 ? <li class="quiet">{formatIdle(clusterSummary.value)}</li> : null}
        {operations.map((operation) => (
          <li key={`${operation.kind} ${operation.worker}`} class="work" data-kind={operation.kind}>
            <strong>{operationTitle(operation)}</strong>
            <span class="text">{operationDescription(operation)}</span>
            <span class="track" style={{ '--share': `${Math.round(100 * operationProgress(operation))}%` }} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

function formatRemaining({ counts, remainingMs }: ClusterSummary): string {
  const left = Math.max(counts.total - counts.fullyReplicated, counts.moving);
  const rest = remainingMs === null ? '' : `, about ${formatDuration(remainingMs)}`;
  return left === 0 ? '' : `${formatPartitionCount(left)} remaining${rest}`;
}

function formatIdle({ condition, waitingFor }: ClusterSummary): string {
  const isWaiting = condition !== 'stopped' && waitingFor !== null;
  return isWaiting ? `Waiting for ${waitingFor}` : 'No operations in progress.';
}
