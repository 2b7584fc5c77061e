/** Detail pane for one key: its value, placement and history, and the actions that the user is permitted. */
import { useEffect, useRef } from 'preact/hooks';
import { DescriptionListItem, Button, ErrorMessage } from '../components/layout.js';
import { formatBytes, formatDuration, formatList } from '../components/format.js';
import { currentRoute } from './router.js';
import { ConflictView } from './conflict-view.js';
import { EditForm } from './edit-form.js';
import { HistoryView } from './history-view.js';
import { EscapedKeyName } from './escaped-key-name.js';
import type { ValueDraft, SelectedKey, StoredValue } from './selected-key.js';
import { formatRoute } from './route.js';
import { canWrite } from './permissions.js';
import { statusPageUrl, userAccessRules } from './session.js';
import { ValueView } from './value-view.js';

export function KeyView({ selected }: { selected: SelectedKey }) {
  const title = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    // In the single-pane layout the list is hidden and has lost focus, so move focus here.
    if (document.querySelector('.keys')?.getClientRects().length === 0) title.current?.focus();
  }, []);
  const { prefix, after } = currentRoute.value;
  return (
    <section class="card value" aria-labelledby="key-title">
      <a class="back" href={formatRoute({ prefix, after })}>
        Back to list
      </a>
      <h2 id="key-title" class="key-title" ref={title} tabindex={-1}>
        <EscapedKeyName text={selected.key} />
      </h2>
      <ErrorMessage message={selected.failure.value} />
      <Content selected={selected} />
    </section>
  );
}

function Content({ selected }: { selected: SelectedKey }) {
  const conflict = selected.conflict.value;
  if (conflict !== null) return <ConflictView selected={selected} conflict={conflict} />;
  if (selected.isEditing.value) return <EditForm selected={selected} />;
  const stored = selected.stored.value;
  return (
    <>
      {selected.state.value === 'absent' ? <MissingKey selected={selected} /> : null}
      {stored === null ? null : (
        <>
          <KeyDetails selected={selected} stored={stored} />
          <Actions selected={selected} />
          <UndoNotice selected={selected} />
          <ValueView stored={stored} name={selected.key} />
        </>
      )}
      {selected.state.value === 'loading' ? null : <HistoryView selected={selected} />}
    </>
  );
}

/** Offers to undo the last write by restoring the value that it replaced. */
function UndoNotice({ selected }: { selected: SelectedKey }) {
  const previous = selected.previous.value;
  if (previous === null) return null;
  return (
    <p class="taken" role="status">
      Saved. <Button label="Undo" class="plain-button" onClick={() => void selected.put(previous)} />
    </p>
  );
}

function MissingKey({ selected }: { selected: SelectedKey }) {
  const previous = selected.previous.value;
  const mayPut = canWrite(userAccessRules.value, 'write', selected.key);
  return (
    <div class="absent">
      <p role="status">{previous === null ? 'Key not found.' : 'Key deleted.'}</p>
      <p class="actions">
        {previous !== null && mayPut ? (
          <Button label="Undo delete" onClick={() => void selected.put(toDraft(previous))} />
        ) : null}
        {mayPut && <Button label="Create key" onClick={() => (selected.isEditing.value = true)} />}
      </p>
    </div>
  );
}

/**
 * Converts the value of a deleted key into the write that undoes the deletion. If the key had a TTL, the
 * write uses the time that remained when the key was last read.
 */
function toDraft({ bytes, type, expiresIn }: StoredValue): ValueDraft {
  return { bytes, type, ttl: expiresIn === null ? undefined : Math.ceil(expiresIn) };
}

function KeyDetails({ selected, stored }: { selected: SelectedKey; stored: StoredValue }) {
  const placement = selected.placement.value;
  const { type, version, expiresIn } = stored;
  const others = placement?.voters.filter(({ id }) => id !== placement.primary).map(({ id }) => id) ?? [];
  return (
    <dl class="facts">
      <DescriptionListItem name="Content type">{type}</DescriptionListItem>
      <DescriptionListItem name="Size">{formatBytes(stored.bytes.length)}</DescriptionListItem>
      <DescriptionListItem name="Version">{version}</DescriptionListItem>
      {expiresIn === null ? null : (
        <DescriptionListItem name="Expires in">{formatDuration(1_000 * expiresIn)}</DescriptionListItem>
      )}
      {placement === null ? null : (
        <DescriptionListItem name="Placement">
          partition {placement.partition}, primary {placement.primary}
          {others.length === 0 ? '' : `, followers ${formatList(others)}`}
          {statusPageUrl.value === null ? null : (
            <>
              {' '}
              <a href={`${statusPageUrl.value}#${new URLSearchParams({ key: selected.key }).toString()}`}>
                View on ring
              </a>
            </>
          )}
        </DescriptionListItem>
      )}
    </dl>
  );
}

function Actions({ selected }: { selected: SelectedKey }) {
  const mayPut = canWrite(userAccessRules.value, 'write', selected.key);
  const mayDelete = canWrite(userAccessRules.value, 'delete', selected.key);
  if (selected.isConfirmingDelete.value) return <DeleteConfirmation selected={selected} />;
  return (
    <p class="actions">
      {mayPut && <Button label="Edit" onClick={() => (selected.isEditing.value = true)} />}
      {mayDelete && <Button label="Delete" onClick={() => (selected.isConfirmingDelete.value = true)} />}
    </p>
  );
}

function DeleteConfirmation({ selected }: { selected: SelectedKey }) {
  const confirmButton = useRef<HTMLButtonElement>(null);
  useEffect(() => confirmButton.current?.focus(), []);
  const remove = async () => {
    await selected.delete();
    selected.isConfirmingDelete.value = false;
  };
  const cancel = () => {
    selected.isConfirmingDelete.value = false;
    void selected.read();
  };
  return (
    <p class="actions" role="group" aria-label="Delete this key?">
      <span>Delete this key?</span>
      <button type="button" class="grave" onClick={() => void remove()} ref={confirmButton}>
        Delete
      </button>
      <Button label="Cancel" onClick={cancel} />
    </p>
  );
}
