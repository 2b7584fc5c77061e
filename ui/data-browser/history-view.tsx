/** Shows the retained version history of a key and lets the user restore an earlier version. */
import { useSignal } from '@preact/signals';
import type { HistoryEntry } from '../../client/src/index.js';
import { formatBytes } from '../components/format.js';
import type { SelectedKey, StoredValue } from './selected-key.js';
import { canWrite } from './permissions.js';
import { rules } from './session.js';
import { ValueView } from './value-view.js';

export function HistoryView({ open }: { open: SelectedKey }) {
  const versions = open.versions.value;
  const past = useSignal<StoredValue | null>(null);
  if (versions === null) {
    return (
      <p class="history">
        <button type="button" class="plain-button" onClick={() => void open.readVersions()}>
          History
        </button>
      </p>
    );
  }
  const show = async ({ version }: HistoryEntry) => {
    past.value = await open.past(version);
  };
  return (
    <section class="history" aria-labelledby="history-title">
      <h3 id="history-title">Versions, the newest first</h3>
      {versions.length === 0 ? (
        <p class="quiet">The store remembers no change of this key: the last one is too long ago.</p>
      ) : (
        <ol class="versions">
          {versions.map((one) => (
            <li key={one.version}>
              <Version one={one} now={open.stored.value?.version} show={() => void show(one)} />
            </li>
          ))}
        </ol>
      )}
      {past.value === null ? null : <Past open={open} stored={past.value} over={() => (past.value = null)} />}
    </section>
  );
}

interface VersionProps {
  one: HistoryEntry;
  now: string | undefined;
  show: () => void;
}

function Version({ one: { version, deleted, created, bytes: size }, now, show }: VersionProps) {
  const what = deleted ? 'deleted' : `${formatBytes(size)}${created === true ? ', created' : ''}`;
  return (
    <>
      <code>{version}</code>
      <span class="quiet">{what}</span>
      {version === now ? <span class="quiet">is there now</span> : null}
      {deleted || version === now ? null : (
        <button type="button" class="plain-button" onClick={show} aria-label={`Show version ${version}`}>
          Show
        </button>
      )}
    </>
  );
}

function Past({ open, stored, over }: { open: SelectedKey; stored: StoredValue; over: () => void }) {
  const putBack = async () => {
    const isDone = await open.put(stored);
    if (isDone || open.conflict.value !== null) over();
  };
  return (
    <div class="past">
      <h3>Version {stored.version}</h3>
      <p class="actions">
        {canWrite(rules.value, 'write', open.key) ? (
          <button type="button" onClick={() => void putBack()} disabled={open.isWriting.value}>
            Restore this version
          </button>
        ) : null}
        <button type="button" onClick={over}>
          Close
        </button>
      </p>
      <ValueView stored={stored} name={open.key} />
    </div>
  );
}
