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

/**
 * Records that the open form no longer has unsaved changes, so that leaving the form or the page needs no
 * confirmation.
 */
export function clearUnsaved(): void {
  hasUnsavedChanges.value = false;
  window.removeEventListener('beforeunload', promptBeforeUnload);
}

/**
 * Asks the user whether to discard the unsaved changes, if there are any. Returns false if the user declines.
 * Otherwise, resets `hasUnsavedChanges` and returns true.
 */
export function confirmDiscard(): boolean {
  if (hasUnsavedChanges.peek() && !window.confirm('Discard unsaved changes?')) return false;
  clearUnsaved();
  return true;
}

/** Triggers the browser's built-in confirmation dialog on `beforeunload`. */
function promptBeforeUnload(event: Event): void {
  event.preventDefault();
}
