/**
 * Hash-based routing for the data browser. The route follows links, history navigation and manual URL edits.
 * If the user declines to discard unsaved changes, the navigation is reverted.
 */
import { signal } from '@preact/signals';
import { parseRoute, type Route } from './route.js';

/** The current route. */
export const currentRoute = signal(parseRoute(location.hash));

/**
 * Position of the displayed route in the browser history. The router numbers history entries consecutively,
 * so that it can return to this entry if a navigation is cancelled.
 */
let shownEntry = numberOfEntry() ?? 0;

function numberOfEntry(): number | null {
  const state = history.state as { entry?: number } | null;
  return state?.entry ?? null;
}

/** Starts tracking URL changes. `canNavigate` returns false to cancel a navigation. */
export function trackUrlChanges(canNavigate: (next: Route) => boolean): void {
  history.replaceState({ entry: shownEntry }, '');
  window.addEventListener('hashchange', () => {
    const next = parseRoute(location.hash);
    const entry = numberOfEntry();
    // This event results from reverting a canceled navigation.
    if (entry === shownEntry) return;
    if (!canNavigate(next)) {
      history.go(entry === null ? -1 : shownEntry - entry);
      return;
    }
    shownEntry = entry ?? shownEntry + 1;
    if (entry === null) history.replaceState({ entry: shownEntry }, '');
    currentRoute.value = next;
  });
}

/** Navigates without adding a history entry. */
export function replaceRoute(address: string): void {
  history.replaceState({ entry: shownEntry }, '', address);
  currentRoute.value = parseRoute(address);
}
