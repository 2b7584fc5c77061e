/** Shows the retained version history of a key and lets the user restore an earlier version. */
import { useSignal } from '@preact/signals';
import type { HistoryEntry } from '../../client/src/index.js';
import { formatBytes } from '../components/format.js';
import type { SelectedKey, StoredValue } from './selected-key.js';
import { canWrite } from './permissions.js';
import { userAccessRules } from './session.js';
import { ValueView } from './value-view.js';
import { Button } from '../components/layout.js';

export function HistoryView({ selected }: { selected: SelectedKey }) {
  const versions = selected.versions.value;
  const past = useSignal<StoredValue | null>(null);
  if (versions === null) {
    return (
      <p class="history">
        <Button label="History" class="plain-button" onClick={() => void selected.readVersions()} />
      </p>
    );
  }
  const currentVersion = selected.stored.value?.version;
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
            <Version key={entry.version} {...{ entry, currentVersion }} show={() => void show(entry)} />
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
  const summary = deleted ? 'deleted' : `${formatBytes(size)}${created === true ? ', created' : ''}`;
  return (
    <li>
      <code>{version}</code>
      <span class="quiet">{summary}</span>
      {version === currentVersion ? <span class="quiet">current</span> : null}
      {deleted || version === currentVersion ? null : (
        <Button label="Show" class="plain-button" onClick={show} aria-label={`Show version ${version}`} />
      )}
    </li>
  );
}

interface PastVersionProps {
  selected: SelectedKey;
  stored: StoredValue;
  onClose: () => void;
}

function PastVersion({ selected, stored, onClose }: PastVersionProps) {
  const restore = async () => {
    const isDone = await selected.put(stored);
    if (isDone || selected.conflict.value !== null) onClose();
  };
  return (
    <div class="past">
      <h3>Version {stored.version}</h3>
      <p class="actions">
        {canWrite(userAccessRules.value, 'write', selected.key) ? (
          <Button
            label="Restore this version"
            onClick={() => void restore()}
            disabled={selected.isWriting.value}
          />
        ) : null}
        <Button label="Close" onClick={onClose} />
      </p>
      <ValueView stored={stored} name={selected.key} />
    </div>
  );
}
