/** Form for creating a key. Never overwrites an existing key. */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { currentRoute } from './router.js';
import { isNewKeyFormOpen } from './app-state.js';
import { ValueDraftForm } from './value-draft-form.js';
import { SelectedKey, type ValueDraft } from './selected-key.js';
import { formatRoute, parentPrefix } from './route.js';
import { canWrite } from './permissions.js';
import { userAccessRules } from './session.js';
import { ValueInputFields } from './value-fields.js';
import { clearUnsaved } from './unsaved-changes.js';
import { Button, ErrorMessage } from '../components/layout.js';

export function NewKeyForm() {
  const name = useRef<HTMLInputElement>(null);
  const ttl = useRef<HTMLInputElement>(null);
  const draft = useSignal<ValueDraft | null>(null);
  const problem = useSignal('');
  const isWriting = useSignal(false);
  const close = () => {
    clearUnsaved();
    isNewKeyFormOpen.value = false;
  };
  const { prefix } = currentRoute.value;
  const setDraft = (value: ValueDraft | null) => (draft.value = value);
  const submit = async () => {
    const key = name.current?.value ?? '';
    if (draft.value === null || key === '') return;
    if (!canWrite(userAccessRules.value, 'write', key)) {
      problem.value = 'You do not have permission to write this key.';
      return;
    }
    isWriting.value = true;
    const selected = new SelectedKey(key);
    const seconds = ttl.current?.value ?? '';
    const isDone = await selected.put({ ...draft.value, ttl: seconds === '' ? undefined : Number(seconds) });
    isWriting.value = false;
    if (isDone) {
      close();
      location.hash = formatRoute({ prefix: parentPrefix(key), key });
    } else {
      problem.value = selected.conflict.value === null ? selected.failure.value : 'This key already exists.';
    }
  };
  return (
    <section class="card value" aria-labelledby="new-title">
      <h2 id="new-title" class="key-title">
        New key
      </h2>
      <ValueDraftForm submit={submit} close={close}>
        <label class="field">
          <span>Key</span>
          <input type="text" ref={name} spellcheck={false} required defaultValue={prefix} />
        </label>
        <ValueInputFields text="" lineEnd={'\n'} type="text/plain" changed={setDraft} />
        <label class="field short">
          <span>TTL (seconds)</span>
          <input type="number" ref={ttl} min={1} placeholder="No expiry" />
        </label>
        <ErrorMessage message={problem.value} />
        <p class="actions">
          <button type="submit" class="main-button" disabled={isWriting.value || draft.value === null}>
            {isWriting.value ? 'Creating…' : 'Create'}
          </button>
          <Button label="Cancel" onClick={close} />
        </p>
      </ValueDraftForm>
    </section>
  );
}
