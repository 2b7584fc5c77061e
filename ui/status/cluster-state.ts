/**
 * Shared state of the status page, as Preact signals: the fields of the latest cluster status snapshot, and
 * the key, partition or worker that the user has selected. An unchanged field keeps its object identity
 * across snapshots, so the components that use it are not re-rendered.
 */
import { batch, computed, signal } from '@preact/signals';
import type { ClusterSnapshot } from '../../core/status-snapshot/cluster-snapshot.js';
import { decodePartitionSnapshot } from '../../core/status-snapshot/partition-encoding.js';
import { Connection } from './connection.js';
import { locateKey } from './key-location.js';

export const statusConnection = new Connection();
export const hasStatusSnapshot = computed(() => statusConnection.snapshot.value !== null);

/** Returns a signal for one part of the snapshot. Reading it throws until the first snapshot arrives. */
function snapshotField<Name extends keyof ClusterSnapshot>(name: Name) {
  return computed(() => {
    const { value: snapshot } = statusConnection.snapshot;
    if (snapshot === null) throw new Error('no cluster status snapshot has been received yet');
    return snapshot[name];
  });
}

export const clusterSummary = snapshotField('head');
export const workers = snapshotField('workers');
export const heartbeatAges = snapshotField('ages');
export const activeOperations = snapshotField('works');
export const latencyHistory = snapshotField('latency');
export const recentClusterEvents = snapshotField('events');
/** The time of the latest cluster snapshot on the controller's wall clock, in Unix milliseconds. */
export const snapshotTime = snapshotField('at');
const partitionTexts = snapshotField('partitions');
export const partitions = computed(() => partitionTexts.value.map(decodePartitionSnapshot));

/** Key entered in the lookup field, or an empty string. */
export const keyLookupText = signal('');
const clickedPartition = signal<number | null>(null);
/** ID of the selected worker, or null. */
export const selectedWorker = signal<string | null>(null);

export const keyLocation = computed(() => locateKey(keyLookupText.value, partitions.value.length));
export const selectedPartition = computed(() =>
  keyLocation.value.type === 'found' ? keyLocation.value.partition : clickedPartition.value,
);

/**
 * Selects a partition on the status page, or clears the selection if null. Also empties the key lookup field,
 * because the page would otherwise keep showing the looked-up key.
 */
export function selectPartition(partition: number | null): void {
  pick('', partition);
}

export function selectKey(key: string): void {
  pick(key, null);
}

function pick(key: string, partition: number | null): void {
  batch(() => {
    keyLookupText.value = key;
    clickedPartition.value = partition;
  });
}

/** Toggles the selection of a worker. */
export function selectWorker(id: string): void {
  selectedWorker.value = selectedWorker.value === id ? null : id;
}
