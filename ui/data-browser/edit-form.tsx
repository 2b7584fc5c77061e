/**
 * Form for replacing a key's value with typed text or a file. The write is conditional on the loaded version.
 */
import { useSignal } from '@preact/signals';
import { ValueDraftForm } from './value-draft-form.js';
import type { SelectedKey, StoredValue, ValueDraft } from './selected-key.js';
import { detectLineEnding } from './format-value.js';
import { ValueInputFields } from './value-fields.js';
import { clearUnsaved } from './unsaved-changes.js';
import { Button } from '../components/layout.js';
import { tryDecodeUtf8 } from '../../client/src/utf8.js';

export function EditForm({ selected }: { selected: SelectedKey }) {
  const draft = useSignal<ValueDraft | null>(null);
  const stored = selected.stored.value;
  const text = editableText(stored);
  const close = () => {
    clearUnsaved();
    selected.isEditing.value = false;
    selected.isOutdated.value = false;
    // Reload, because updates were not displayed during the edit.
    void selected.read();
  };
  const submit = async () => {
    if (draft.value === null) return;
    if (await selected.put(draft.value)) close();
  };
  return (
    <ValueDraftForm submit={submit} close={close}>
      {selected.isOutdated.value ? (
        <p class="warning" role="status">
          Another client changed this value. When you save, you can compare both versions first.
        </p>
      ) : null}
      <ValueInputFields
        text={text}
        lineEnd={detectLineEnding(text ?? '') ?? '\n'}
        type={stored?.type ?? 'text/plain'}
        changed={(values) => (draft.value = values)}
      />
      <p class="actions">
        <button type="submit" class="main-button" disabled={selected.isWriting.value || draft.value === null}>
          {selected.isWriting.value ? 'Saving…' : 'Save'}
        </button>
        <Button label="Cancel" onClick={close} />
      </p>
    </ValueDraftForm>
  );
}

/**
 * Decodes a stored value for editing in a textarea. Returns null if the value is binary or has mixed line
 * endings, because a textarea would corrupt it. The user can replace such a value only by uploading a file.
 */
function editableText(stored: StoredValue | null): string | null {
  if (stored === null) return '';
  const text = tryDecodeUtf8(stored.bytes);
  return text === null || text.includes('\0') || detectLineEnding(text) === null ? null : text;
}
