/** State of the data browser. Keeps the view in sync with the route, the user's identity and watch events. */
import { computed, effect, signal } from '@preact/signals';
import { trackUrlChanges, currentRoute, replaceRoute } from './router.js';
import { KeyList } from './key-list.js';
import { KeyChangeWatcher, type WatchConnectionState } from './key-change-watcher.js';
import { SelectedKey } from './selected-key.js';
import { formatRoute, type Route } from './route.js';
import { isPermitted, canList } from './permissions.js';
import { signedInIdentity, userAccessRules } from './session.js';
import { hasUnsavedChanges, confirmDiscard } from './unsaved-changes.js';

export const keyList = new KeyList();
/** The selected key, or null if there is none. */
export const selectedKey = signal<SelectedKey | null>(null);
export const watchConnectionState = signal<WatchConnectionState>('connecting');
/** Whether the new-key form is shown in place of the selected key. */
export const isNewKeyFormOpen = signal(false);

const listedPrefix = computed(() => currentRoute.value.prefix);
const listedAfter = computed(() => currentRoute.value.after);
const routeKey = computed(() => currentRoute.value.key);

const live = new KeyChangeWatcher({
  onStateChange: (state) => (watchConnectionState.value = state),
  changed(key) {
    if (key === null || key.startsWith(listedPrefix.peek())) keyList.refresh();
    const selected = selectedKey.peek();
    if (key === null || key === selected?.key) selected?.changed();
  },
});

function showKeyPage(): void {
  const [prefix, after] = [listedPrefix.value, listedAfter.value];
  if (signedInIdentity.value !== null) void keyList.show({ prefix, after, key: null }, userAccessRules.value);
}

function showKey(): void {
  const isSignedIn = signedInIdentity.value !== null;
  const key = isSignedIn ? routeKey.value : null;
  // The token expired during an edit. Keep the draft so that the user can continue with a new token.
  if (hasUnsavedChanges.peek() && (!isSignedIn || key === selectedKey.peek()?.key)) return;
  selectedKey.peek()?.close();
  const selected = key === null ? null : new SelectedKey(key);
  selectedKey.value = selected;
  void selected?.read();
  void selected?.readPlacement();
}

function updateWatch(): void {
  const [prefix, key] = [listedPrefix.value, routeKey.value];
  if (signedInIdentity.value === null) return live.follow(null);
  const isListed = canList(userAccessRules.value, prefix);
  const isWatchedSeparately =
    key !== null && isPermitted(userAccessRules.value, 'read', key) && !(isListed && key.startsWith(prefix));
  if (!isListed && !isWatchedSeparately) return live.follow(null);
  live.follow({ prefix: isListed ? prefix : undefined, key: isWatchedSeparately ? key : undefined });
}

/**
 * Returns whether the data browser may navigate to the given route. If the navigation would close a form with
 * unsaved changes, asks the user for confirmation first.
 */
function canNavigate({ key }: Route): boolean {
  const stays = isNewKeyFormOpen.peek() ? key === null : key === routeKey.peek();
  return stays || confirmDiscard();
}

/**
 * Shows the keys with `prefix`, as the user types it. The selected key is closed, unless it has unsaved
 * changes.
 */
export function filterByPrefix(prefix: string): void {
  const isHeld = hasUnsavedChanges.peek() && !isNewKeyFormOpen.peek();
  replaceRoute(formatRoute({ prefix, key: isHeld ? routeKey.peek() : null }));
}

export function openNewKeyForm(): void {
  if (isNewKeyFormOpen.peek() || !confirmDiscard()) return;
  const selected = selectedKey.peek();
  if (selected !== null) selected.isEditing.value = false;
  isNewKeyFormOpen.value = true;
}

export function syncAppStateWithUrl(): void {
  trackUrlChanges(canNavigate);
  effect(showKeyPage);
  effect(showKey);
  effect(updateWatch);
  effect(() => {
    // Selecting a key closes the new-key form.
    if (currentRoute.value.key !== null) isNewKeyFormOpen.value = false;
  });
  effect(() => {
    document.title = `${routeKey.value ?? 'Data'} – Kvorum`;
  });
  window.addEventListener('keydown', (event) => {
    const isTyping = event.target instanceof Element && event.target.matches('input, textarea');
    if (event.key !== '/' || isTyping) return;
    event.preventDefault();
    document.getElementById('prefix')?.focus();
  });
}
