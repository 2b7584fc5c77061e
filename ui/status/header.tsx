/** Status page header with the cluster summary, and a banner for conditions that need attention. */
import { computed } from '@preact/signals';
import type { ClusterSummary, ClusterHealth } from '../../core/status-snapshot/cluster-snapshot.js';
import { DescriptionListItem, Icon, LiveIndicator, NavigationBar } from '../components/layout.js';
import { formatCount, formatDuration, missingValueText } from '../components/format.js';
import { statusConnection, clusterSummary, hasStatusSnapshot } from './cluster-state.js';
import { healthLabels } from './state-labels.js';

const halfCircle = 'M8 1a7 7 0 1 1 0 14A7 7 0 1 1 8 1ZM8 3v10A5 5 0 0 0 8 3Z';
const glyphs: Record<ClusterHealth, string> = {
  healthy: 'M8 1a7 7 0 1 1 0 14A7 7 0 1 1 8 1ZM6.9 11.2L12 6.1L10.9 5L6.9 9L5.1 7.2L4 8.3Z',
  lowReplicationFactor: halfCircle,
  repairing: halfCircle,
  degraded: halfCircle,
  unavailable: 'M8 1L15.5 14.6H0.5ZM7.1 5.6h1.8v4.6H7.1ZM7.1 11.2h1.8V13H7.1Z',
  stopped: 'M5 1h6l4 4v6l-4 4H5l-4-4V5ZM7.1 4h1.8v5H7.1ZM7.1 10.4h1.8v1.8H7.1Z',
  starting:
    'M8 1a7 7 0 1 1 0 14A7 7 0 1 1 8 1ZM8 3a5 5 0 1 0 0 10A5 5 0 1 0 8 3ZM7.2 4.4h1.6v3.2h2.6v1.6H7.2Z',
  standby: 'M8 1a7 7 0 1 1 0 14A7 7 0 1 1 8 1ZM5.4 5v6h1.8V5ZM8.8 5v6h1.8V5Z',
};

const isLost = computed(() => statusConnection.state.value === 'lost');
/**
 * The text that describes the cluster's health in the status page header. While the page is disconnected from
 * the controller, the text starts with "Last known".
 */
const conditionText = computed(() => {
  if (!hasStatusSnapshot.value) return 'Connecting';
  const label = healthLabels[clusterSummary.value.condition];
  return isLost.value ? `Last known: ${label.toLowerCase()}` : label;
});
export const documentTitle = computed(() => (isLost.value ? 'Disconnected' : conditionText.value));

/**
 * The cluster's overall health, or null until the first status arrives. The screen reader announcement
 * depends only on this signal, so it is repeated only when the health changes, not on every status update.
 */
const condition = computed(() => (hasStatusSnapshot.value ? clusterSummary.value.condition : null));
const announcement = computed(() =>
  condition.value === null ? '' : `${healthLabels[condition.value]}: ${clusterSummary.peek().message}`,
);

export function Header() {
  return (
    <>
      <NavigationBar currentPage="cluster" cluster="./" data="ui/">
        <p class="condition">
          {hasStatusSnapshot.value ? <Icon path={glyphs[clusterSummary.value.condition]} /> : null}
          <strong>{conditionText.value}</strong>
          <span id="message">
            {hasStatusSnapshot.value ? phaseText(clusterSummary.value) : 'to the controller'}
          </span>
        </p>
        {hasStatusSnapshot.value ? <ClusterDetails /> : null}
        <ConnectionIndicator />
      </NavigationBar>
      <p class="unseen" role="status">
        {announcement.value}
      </p>
      <Banner />
    </>
  );
}

function phaseText({ condition: name, message, waitingFor }: ClusterSummary): string {
  // The banner shows the reason.
  if (name === 'stopped') return '';
  if (waitingFor === null) return message;
  return `${message}, waiting for ${waitingFor}`;
}

function ClusterDetails() {
  const { ringVersion, epochCounter, replicationFactor, faultTolerance, controller } = clusterSummary.value;
  return (
    <dl class="facts">
      <DescriptionListItem name="Ring version">
        {ringVersion === 0 ? missingValueText : formatCount(ringVersion)}
      </DescriptionListItem>
      <DescriptionListItem name="Epoch">
        {epochCounter === 0 ? missingValueText : formatCount(epochCounter)}
      </DescriptionListItem>
      <DescriptionListItem name="Replicas">
        {replicationFactor === 0 ? missingValueText : replicationFactor}
      </DescriptionListItem>
      <DescriptionListItem name="Fault tolerance">
        {faultTolerance?.current ?? missingValueText}
      </DescriptionListItem>
      <DescriptionListItem name="Controller">
        <span class="ending" title={controller}>
          <bdi>{controller}</bdi>
        </span>
      </DescriptionListItem>
    </dl>
  );
}

function ConnectionIndicator() {
  const { state, disconnectedMs } = statusConnection;
  const since = disconnectedMs.value === null ? '' : `, ${formatDuration(disconnectedMs.value)}`;
  const label = isLost.value ? `connection lost${since}` : state.value;
  return <LiveIndicator state={state.value}>{label}</LiveIndicator>;
}

function Banner() {
  const text = bannerText();
  return text === '' ? null : (
    <div class="banner" role="alert">
      {text}
    </div>
  );
}

function bannerText(): string {
  if (isLost.value) {
    return hasStatusSnapshot.value
      ? 'Disconnected from the controller. Showing the last known state. Workers can serve requests without it.'
      : 'Cannot reach the controller. Retrying…';
  }
  const isStopped = hasStatusSnapshot.value && clusterSummary.value.condition === 'stopped';
  return isStopped ? `Controller halted: ${clusterSummary.value.waitingFor ?? ''}` : '';
}
