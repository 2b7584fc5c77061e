/**
 * Form wrapper for editing a value in the data browser. Once the user has typed something, pressing Escape or
 * navigating away asks for confirmation. The form's own buttons do not ask.
 */
import { useEffect, useRef } from 'preact/hooks';
import type { ComponentChildren } from 'preact';
import { clearUnsaved, confirmDiscard, markUnsaved } from './unsaved-changes.js';

export interface ValueDraftFormProps {
  submit: () => Promise<void>;
  close: () => void;
  children: ComponentChildren;
}

export function ValueDraftForm({ submit, close, children }: ValueDraftFormProps) {
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    form.current?.querySelector<HTMLElement>('input, textarea')?.focus();
    return clearUnsaved;
  }, []);
  return (
    <form
      class="edit"
      ref={form}
      onInput={markUnsaved}
      onSubmit={(event) => {
        event.preventDefault();
        void submit();
      }}
      onKeyDown={(event) => {
        if (event.key === 'Escape' && confirmDiscard()) close();
      }}
    >
      {children}
    </form>
  );
}
