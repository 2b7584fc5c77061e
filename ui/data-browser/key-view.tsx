/** Detail pane for one key: its value, placement and history, and the actions that the user is permitted. */
import { useEffect, useRef } from 'preact/hooks';
import { DetailItem } from '../components/layout.js';
import { formatBytes, formatDuration, formatList } from '../components/format.js';
import { currentRoute } from './router.js';
import { ConflictView } from './conflict-view.js';
import { EditForm } from './edit-form.js';
import { HistoryView } from './history-view.js';
import { KeyText } from './key-text.js';
import type { Draft, SelectedKey, StoredValue } from './selected-key.js';
import { formatRoute } from './route.js';
import { canWrite } from './permissions.js';
import { statusPageUrl, rules } from './session.js';
import { ValueView } from './value-view.js';

export function KeyView({ open }: { open: SelectedKey }) {
  const title = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    // In the single-pane layout the list is hidden and has lost focus, so move focus here.
    if (document.querySelector('.keys')?.getClientRects().length === 0) title.current?.focus();
  }, []);
  const { prefix, after } = currentRoute.value;
  return (
    <section class="card value" aria-labelledby="key-title">
      <a class="back" href={formatRoute({ prefix, after })}>
        All keys here
      </a>
      <h2 id="key-title" class="key-title" ref={title} tabindex={-1}>
        <KeyText text={open.key} />
      </h2>
      {open.failure.value === '' ? null : (
        <p class="failure" role="alert">
          {open.failure.value}
        </p>
      )}
      <Content open={open} />
    </section>
  );
}

function Content({ open }: { open: SelectedKey }) {
  const conflict = open.conflict.value;
  if (conflict !== null) return <ConflictView open={open} conflict={conflict} />;
  if (open.isEditing.value) return <EditForm open={open} />;
  const stored = open.stored.value;
  return (
    <>
      {open.state.value === 'absent' ? <Absent open={open} /> : null}
      {stored === null ? null : (
        <>
          <Facts open={open} />
          <Actions open={open} />
          <Taken open={open} />
          <ValueView stored={stored} name={open.key} />
        </>
      )}
      {open.state.value === 'loading' ? null : <HistoryView open={open} />}
    </>
  );
}

/** Offers to undo the last write by restoring the value that it replaced. */
function Taken({ open }: { open: SelectedKey }) {
  const taken = open.taken.value;
  if (taken === null) return null;
  return (
    <p class="taken" role="status">
      Stored.{' '}
      <button type="button" class="plain-button" onClick={() => void open.put(taken)}>
        Undo
      </button>
    </p>
  );
}

function Absent({ open }: { open: SelectedKey }) {
  const taken = open.taken.value;
  const mayPut = canWrite(rules.value, 'write', open.key);
  return (
    <div class="absent">
      <p role="status">{taken === null ? 'There is no such key.' : 'The key is deleted.'}</p>
      <p class="actions">
        {taken !== null && mayPut ? (
          <button type="button" onClick={() => void open.put(asNew(taken))}>
            Put it back
          </button>
        ) : null}
        {mayPut ? (
          <button type="button" onClick={() => (open.isEditing.value = true)}>
            Create it
          </button>
        ) : null}
      </p>
    </div>
  );
}

/** Converts a deleted value to a draft that recreates it with the TTL remaining when it was last read. */
function asNew(stored: StoredValue): Draft {
  const { bytes: value, type, endsIn } = stored;
  return { bytes: value, type, ttl: endsIn === null ? undefined : Math.ceil(endsIn) };
}

function Facts({ open }: { open: SelectedKey }) {
  const stored = open.stored.value;
  const home = open.home.value;
  if (stored === null) return null;
  const { type, version, endsIn } = stored;
  const others = home?.voters.filter(({ id }) => id !== home.primary).map(({ id }) => id) ?? [];
  return (
    <dl class="facts">
      <DetailItem name="type">{type}</DetailItem>
      <DetailItem name="size">{formatBytes(stored.bytes.length)}</DetailItem>
      <DetailItem name="version">{version}</DetailItem>
      {endsIn === null ? null : <DetailItem name="expires in">{formatDuration(1_000 * endsIn)}</DetailItem>}
      {home === null ? null : (
        <DetailItem name="lives">
          partition {home.partition}, {home.primary}
          {others.length === 0 ? '' : `, copies on ${formatList(others)}`}
          {statusPageUrl.value === null ? null : (
            <>
              {' '}
              <a href={`${statusPageUrl.value}#${new URLSearchParams({ key: open.key }).toString()}`}>
                on the ring
              </a>
            </>
          )}
        </DetailItem>
      )}
    </dl>
  );
}

function Actions({ open }: { open: SelectedKey }) {
  const mayPut = canWrite(rules.value, 'write', open.key);
  const mayDelete = canWrite(rules.value, 'delete', open.key);
  if (open.isAsking.value) return <Question open={open} />;
  return (
    <p class="actions">
      {mayPut ? (
        <button type="button" onClick={() => (open.isEditing.value = true)}>
          Edit
        </button>
      ) : null}
      {mayDelete ? (
        <button type="button" onClick={() => (open.isAsking.value = true)}>
          Delete
        </button>
      ) : null}
    </p>
  );
}

function Question({ open }: { open: SelectedKey }) {
  const answer = useRef<HTMLButtonElement>(null);
  useEffect(() => answer.current?.focus(), []);
  const remove = async () => {
    await open.delete();
    open.isAsking.value = false;
  };
  const keep = () => {
    open.isAsking.value = false;
    void open.read();
  };
  return (
    <p class="actions" role="group" aria-label="Delete this key?">
      <span>Delete this key?</span>
      <button type="button" class="grave" onClick={() => void remove()} ref={answer}>
        Delete
      </button>
      <button type="button" onClick={keep}>
        Keep it
      </button>
    </p>
  );
}
