/** Lists operations in progress, such as failovers and replica moves, with progress and remaining time. */
import type { ClusterHead } from '../../core/snapshot/cluster-snapshot.js';
import { duration } from '../parts/words.js';
import { Card } from './card.js';
import { head, works } from './cluster.js';
import { partitions, shareOf, textOf, titleOf } from './state-words.js';

export function WorkList() {
  return (
    <Card name="works" title="In progress" note={leftText(head.value)}>
      <ul>
        {works.value.length === 0 ? <li class="quiet">{restingText(head.value)}</li> : null}
        {works.value.map((work) => (
          <li key={`${work.kind} ${work.worker}`} class="work" data-kind={work.kind}>
            <strong>{titleOf(work)}</strong>
            <span class="text">{textOf(work)}</span>
            <span class="track" style={{ '--share': `${Math.round(100 * shareOf(work))}%` }} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

function leftText({ counts, remainingMs }: ClusterHead): string {
  const left = Math.max(counts.total - counts.fullyReplicated, counts.moving);
  const rest = remainingMs === null ? '' : `, about ${duration(remainingMs)}`;
  return left === 0 ? '' : `${partitions(left)} to go${rest}`;
}

function restingText({ condition, waitingFor }: ClusterHead): string {
  if (condition === 'stopped') return 'Nothing';
  return waitingFor === null ? 'Nothing: every replica is where it should be.' : `Waiting for ${waitingFor}`;
}
