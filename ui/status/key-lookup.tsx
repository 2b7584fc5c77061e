/**
 * Key lookup form. Describes a key's placement, highlights its partition on the ring, and links to its value.
 */
import {
  keyLocation,
  partitions,
  selectedPartition,
  selectKey,
  keyLookupText,
  workers,
} from './cluster-state.js';
import { describePartition } from './state-labels.js';

const hint = 'Enter a key, or select a partition on the ring. Keys with the same {tag} share a partition.';

export function KeyLookup() {
  const key = keyLookupText.value;
  return (
    <form class="lookup" autocomplete="off" onSubmit={(event) => event.preventDefault()}>
      <label for="key">Locate a key</label>
      <input
        id="key"
        type="text"
        spellcheck={false}
        autocapitalize="off"
        autocorrect="off"
        placeholder="greeting"
        aria-describedby="key-answer"
        value={key}
        onInput={(event) => selectKey(event.currentTarget.value)}
      />
      <output id="key-answer" for="key">
        {describeSelection()}
      </output>
      {keyLocation.value.type === 'found' ? <a href={`ui/${hashOf(key)}`}>View value</a> : null}
    </form>
  );
}

function describeSelection(): string {
  const lookup = keyLocation.value;
  const picked = selectedPartition.value;
  if (lookup.type === 'refused') return lookup.reason;
  if (picked === null) return hint;
  const tag =
    lookup.type === 'found' && lookup.tag !== null ? ` Placed by the hash tag “${lookup.tag}”.` : '';
  return `${describePartition(picked, partitions.value[picked], workers.value)}${tag}`;
}

function hashOf(key: string): string {
  return `#${new URLSearchParams({ key }).toString()}`;
}

/**
 * Looks up the key given in the URL fragment (`#key=…`), now and whenever the fragment changes. The data
 * browser uses such URLs to link to a key on the status page.
 */
export function syncSelectedKeyWithUrl(): void {
  const follow = () => {
    const key = new URLSearchParams(location.hash.slice(1)).get('key');
    if (key !== null) selectKey(key);
  };
  window.addEventListener('hashchange', follow);
  follow();
}
