/**
 * Form that protects unsaved input. Any action that would discard it, other than the form's own buttons,
 * requires confirmation.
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
