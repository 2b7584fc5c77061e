/** Cluster event log, latest first. */
import type { EventSnapshot } from '../../core/status-snapshot/cluster-snapshot.js';
import { Icon } from '../components/layout.js';
import { formatCount, formatTime } from '../components/format.js';
import { Card } from './card.js';
import { recentClusterEvents } from './cluster-state.js';

const warningGlyph = 'M8 1.5L15 14.2H1ZM7.2 6h1.6v4H7.2ZM7.2 11h1.6v1.6H7.2Z';
const infoGlyph = 'M8 5.5a2.5 2.5 0 1 1 0 5a2.5 2.5 0 1 1 0-5Z';

export function EventList() {
  const all = recentClusterEvents.value;
  const warnings = all.filter(({ severity }) => severity === 'warning').length;
  const note = warnings === 0 ? '' : `${formatCount(warnings)} of ${formatCount(all.length)} are warnings`;
  return (
    <Card name="events" title="Events" note={note}>
      <div class="scroll" tabindex={0} role="region" aria-label="Events, newest first">
        <ol>
          {all.length === 0 ? <li class="quiet">No events yet.</li> : null}
          {[...all].reverse().map((event) => (
            <Event key={event.id} {...event} />
          ))}
        </ol>
      </div>
    </Card>
  );
}

function Event({ at, severity, text }: EventSnapshot) {
  const isWarning = severity === 'warning';
  return (
    <li class={`event ${severity}`}>
      <time datetime={new Date(at).toISOString()}>{formatTime(at, Date.now())}</time>
      <Icon path={isWarning ? warningGlyph : infoGlyph} />
      <span>
        {isWarning ? <span class="unseen">Warning: </span> : null}
        {text}
      </span>
    </li>
  );
}
