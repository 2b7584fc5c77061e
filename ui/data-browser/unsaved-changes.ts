/**
 * Tracks unsaved changes and asks for confirmation before a link, a button, Back or closing the page discards
 * them.
 */
import { signal } from '@preact/signals';

/** Whether there are unsaved changes. One flag suffices because only one form is open at a time. */
export const hasUnsavedChanges = signal(false);

export function markUnsaved(): void {
  if (hasUnsavedChanges.peek()) return;
  hasUnsavedChanges.value = true;
  window.addEventListener('beforeunload', promptBeforeUnload);
}

/** Clears the flag after the changes are saved or discarded. */
export function clearUnsaved(): void {
  hasUnsavedChanges.value = false;
  window.removeEventListener('beforeunload', promptBeforeUnload);
}

/** Returns whether unsaved changes may be discarded, prompting if there are any. Consent clears the flag. */
export function confirmDiscard(): boolean {
  if (hasUnsavedChanges.peek() && !window.confirm('Discard unsaved changes?')) return false;
  clearUnsaved();
  return true;
}

/** Triggers the browser's built-in confirmation dialog on `beforeunload`. */
function promptBeforeUnload(event: Event): void {
  event.preventDefault();
}
