/** Shows a write conflict: the current value next to the user's change. Nothing has been overwritten yet. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { formatBytes } from '../components/format.js';
import type { EditConflict, SelectedKey } from './selected-key.js';
import { formatHexDump } from './format-value.js';
import { clearUnsaved, markUnsaved } from './unsaved-changes.js';
import { Button } from '../components/layout.js';
import { tryDecodeUtf8 } from '../../client/src/utf8.js';

const maxTextLength = 20_000;
const maxHexBytes = 1_024;

export function ConflictView({ selected, conflict }: { selected: SelectedKey; conflict: EditConflict }) {
  const title = useRef<HTMLHeadingElement>(null);
  const { draft, current } = conflict;
  useEffect(() => {
    title.current?.focus();
    if (draft !== null) markUnsaved();
    return clearUnsaved;
  }, []);
  const keepTheirs = () => {
    selected.acceptCurrent();
    selected.isEditing.value = false;
  };
  const keepMine = async () => {
    if (draft === null && current === null) {
      keepTheirs();
      return;
    }
    const isDone = await (draft === null ? selected.delete() : selected.put(draft));
    if (isDone) selected.isEditing.value = false;
  };
  const currentTitle = current === null ? 'Current' : `Current, version ${current.version}`;
  return (
    <div class="conflict">
      <h3 ref={title} tabindex={-1}>
        {current === null ? 'Another client deleted this key' : 'Another client changed this key'}
      </h3>
      <p>Your change was not saved. Choose which version to keep.</p>
      <div class="sides">
        <Side title={currentTitle} value={current?.bytes ?? null}>
          <Button label="Keep current value" onClick={keepTheirs} />
        </Side>
        <Side title="Your change" value={draft?.bytes ?? null}>
          <Button
            label={draft === null ? 'Delete anyway' : 'Overwrite'}
            onClick={() => void keepMine()}
            disabled={selected.isWriting.value}
          />
        </Side>
      </div>
    </div>
  );
}

interface SideProps {
  title: string;
  /** The value, or null if the key is deleted. */
  value: Uint8Array | null;
  children: ComponentChildren;
}

function Side({ title, value, children }: SideProps) {
  return (
    <section class="side" aria-label={title}>
      <h4>{title}</h4>
      {value === null ? (
        <p class="quiet">Deleted</p>
      ) : (
        <pre class="shown" tabindex={0} role="region" aria-label={`${title}, value`}>
          {formatPreview(value)}
        </pre>
      )}
      <p class="actions">{children}</p>
    </section>
  );
}

function formatPreview(value: Uint8Array): string {
  const text = tryDecodeUtf8(value);
  const [shown, isComplete] =
    text === null
      ? [formatHexDump(value, maxHexBytes), value.length <= maxHexBytes]
      : [text.slice(0, maxTextLength), text.length <= maxTextLength];
  return isComplete ? shown : `${shown}\n… ${formatBytes(value.length)} in total`;
}
