/** Shows the retained version history of a key and lets the user restore an earlier version. */
import { useSignal } from '@preact/signals';
import type { HistoryEntry } from '../../client/src/index.js';
import { formatBytes } from '../components/format.js';
import type { SelectedKey, StoredValue } from './selected-key.js';
import { canWrite } from './permissions.js';
import { rules } from './session.js';
import { ValueView } from './value-view.js';

export function HistoryView({ selected }: { selected: SelectedKey }) {
  const versions = selected.versions.value;
  const past = useSignal<StoredValue | null>(null);
  if (versions === null) {
    return (
      <p class="history">
        <button type="button" class="plain-button" onClick={() => void selected.readVersions()}>
          History
        </button>
      </p>
    );
  }
  const show = async ({ version }: HistoryEntry) => {
    past.value = await selected.readPastVersion(version);
  };
  return (
    <section class="history" aria-labelledby="history-title">
      <h3 id="history-title">Version history</h3>
      {versions.length === 0 ? (
        <p class="quiet">No history is retained for this key.</p>
      ) : (
        <ol class="versions">
          {versions.map((entry) => (
            <li key={entry.version}>
              <Version
                entry={entry}
                currentVersion={selected.stored.value?.version}
                show={() => void show(entry)}
              />
            </li>
          ))}
        </ol>
      )}
      {past.value === null ? null : (
        <PastVersion selected={selected} stored={past.value} onClose={() => (past.value = null)} />
      )}
    </section>
  );
}

interface VersionProps {
  entry: HistoryEntry;
  currentVersion: string | undefined;
  show: () => void;
}

function Version({ entry: { version, deleted, created, bytes: size }, currentVersion, show }: VersionProps) {
  const what = deleted ? 'deleted' : `${formatBytes(size)}${created === true ? ', created' : ''}`;
  return (
    <>
      <code>{version}</code>
      <span class="quiet">{what}</span>
      {version === currentVersion ? <span class="quiet">current</span> : null}
      {deleted || version === currentVersion ? null : (
        <button type="button" class="plain-button" onClick={show} aria-label={`Show version ${version}`}>
          Show
        </button>
      )}
    </>
  );
}

function PastVersion({
  selected,
  stored,
  onClose,
}: {
  selected: SelectedKey;
  stored: StoredValue;
  onClose: () => void;
}) {
  const restore = async () => {
    const isDone = await selected.put(stored);
    if (isDone || selected.conflict.value !== null) onClose();
  };
  return (
    <div class="past">
      <h3>Version {stored.version}</h3>
      <p class="actions">
        {canWrite(rules.value, 'write', selected.key) ? (
          <button type="button" onClick={() => void restore()} disabled={selected.isWriting.value}>
            Restore this version
          </button>
        ) : null}
        <button type="button" onClick={onClose}>
          Close
        </button>
      </p>
      <ValueView stored={stored} name={selected.key} />
    </div>
  );
}
