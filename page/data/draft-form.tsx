/**
 * Form that protects unsaved input. Any action that would discard it, other than the form's own buttons,
 * requires confirmation.
 */
import { useEffect, useRef } from 'preact/hooks';
import type { ComponentChildren } from 'preact';
import { forgetWritten, mayDrop, noteWritten } from './written.js';

export interface DraftFormProps {
  submit: () => Promise<void>;
  close: () => void;
  children: ComponentChildren;
}

export function DraftForm({ submit, close, children }: DraftFormProps) {
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    form.current?.querySelector<HTMLElement>('input, textarea')?.focus();
    return forgetWritten;
  }, []);
  return (
    <form
      class="edit"
      ref={form}
      onInput={noteWritten}
      onSubmit={(event) => {
        event.preventDefault();
        void submit();
      }}
      onKeyDown={(event) => {
        if (event.key === 'Escape' && mayDrop()) close();
      }}
    >
      {children}
    </form>
  );
}
