/**
 * State of the status page: signals for the parts of the cluster snapshot, and the user's selection, which
 * several components share. Unchanged parts keep their identity, so only changed parts are re-rendered.
 */
import { batch, computed, signal } from '@preact/signals';
import type { ClusterSnapshot } from '../../core/snapshot/cluster-snapshot.js';
import { parsePartition } from '../../core/snapshot/partition-text.js';
import { Connection } from './connection.js';
import { placeOf } from './key-place.js';

export const connection = new Connection();
export const isKnown = computed(() => connection.snapshot.value !== null);

/** Returns a signal for one part of the snapshot. Reading it throws until the first snapshot arrives. */
function partOf<Name extends keyof ClusterSnapshot>(name: Name) {
  return computed(() => {
    const { value: snapshot } = connection.snapshot;
    if (snapshot === null) throw new Error('nothing is known yet');
    return snapshot[name];
  });
}

export const head = partOf('head');
export const workers = partOf('workers');
export const ages = partOf('ages');
export const works = partOf('works');
export const latency = partOf('latency');
export const events = partOf('events');
/** The controller's wall clock. */
export const at = partOf('at');
const partitionTexts = partOf('partitions');
export const partitions = computed(() => partitionTexts.value.map(parsePartition));

/** Key entered in the lookup field, or an empty string. */
export const typedKey = signal('');
const clickedPartition = signal<number | null>(null);
/** ID of the selected worker, or null. */
export const pickedWorker = signal<string | null>(null);

export const keyPlace = computed(() => placeOf(typedKey.value, partitions.value.length));
export const pickedPartition = computed(() =>
  keyPlace.value.type === 'found' ? keyPlace.value.partition : clickedPartition.value,
);

/** Selects a partition and clears the entered key. The most recent of the two selections is shown. */
export function pickPartition(partition: number | null): void {
  pick('', partition);
}

export function pickKey(key: string): void {
  pick(key, null);
}

function pick(key: string, partition: number | null): void {
  batch(() => {
    typedKey.value = key;
    clickedPartition.value = partition;
  });
}

/** Toggles the selection of a worker. */
export function pickWorker(id: string): void {
  pickedWorker.value = pickedWorker.value === id ? null : id;
}
