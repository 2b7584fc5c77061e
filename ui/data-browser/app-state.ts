/** State of the data browser. Keeps the view in sync with the route, the user's identity and watch events. */
import { computed, effect, signal } from '@preact/signals';
import { trackUrlChanges, currentRoute, replaceRoute } from './router.js';
import { FolderList } from './folder-list.js';
import { LiveChanges, type LiveState } from './live-changes.js';
import { SelectedKey } from './selected-key.js';
import { formatRoute, type Route } from './route.js';
import { isPermitted, canList } from './permissions.js';
import { identity, rules } from './session.js';
import { hasUnsavedChanges, confirmDiscard } from './unsaved-changes.js';

export const folders = new FolderList();
/** The selected key, or null if there is none. */
export const selectedKey = signal<SelectedKey | null>(null);
export const liveState = signal<LiveState>('connecting');
/** Whether the new-key form is shown in place of the selected key. */
export const isCreating = signal(false);

const listed = computed(() => currentRoute.value.prefix);
const listedAfter = computed(() => currentRoute.value.after);
const chosenKey = computed(() => currentRoute.value.key);

const live = new LiveChanges({
  became: (state) => {
    liveState.value = state;
  },
  changed(key) {
    if (key === null || key.startsWith(listed.peek())) folders.refresh();
    const open = selectedKey.peek();
    if (key === null || key === open?.key) open?.changed();
  },
});

function showFolder(): void {
  const [prefix, after] = [listed.value, listedAfter.value];
  if (identity.value !== null) void folders.show({ prefix, after, key: null }, rules.value);
}

function showKey(): void {
  const isKnown = identity.value !== null;
  const key = isKnown ? chosenKey.value : null;
  // The token expired during an edit. Keep the draft so that the user can continue with a new token.
  if (hasUnsavedChanges.peek() && (!isKnown || key === selectedKey.peek()?.key)) return;
  selectedKey.peek()?.close();
  const open = key === null ? null : new SelectedKey(key);
  selectedKey.value = open;
  void open?.read();
  void open?.readHome();
}

function watchBoth(): void {
  const [prefix, key] = [listed.value, chosenKey.value];
  if (identity.value === null) return live.follow(null);
  const isListed = canList(rules.value, prefix);
  const isApart =
    key !== null && isPermitted(rules.value, 'read', key) && !(isListed && key.startsWith(prefix));
  live.follow(
    isListed || isApart ? { prefix: isListed ? prefix : undefined, key: isApart ? key : undefined } : null,
  );
}

/** Navigation guard. Asks for confirmation if navigating to `key` would discard unsaved changes. */
function mayShow({ key }: Route): boolean {
  const stays = isCreating.peek() ? key === null : key === chosenKey.peek();
  return stays || confirmDiscard();
}

/** Filters the list as the user types a prefix. A key with unsaved changes stays open. */
export function filterByPrefix(prefix: string): void {
  const isHeld = hasUnsavedChanges.peek() && !isCreating.peek();
  replaceRoute(formatRoute({ prefix, key: isHeld ? chosenKey.peek() : null }));
}

export function startNewKey(): void {
  if (isCreating.peek() || !confirmDiscard()) return;
  const open = selectedKey.peek();
  if (open !== null) open.isEditing.value = false;
  isCreating.value = true;
}

export function syncWithUrl(): void {
  trackUrlChanges(mayShow);
  effect(showFolder);
  effect(showKey);
  effect(watchBoth);
  effect(() => {
    // Selecting a key closes the new-key form.
    if (currentRoute.value.key !== null) isCreating.value = false;
  });
  effect(() => {
    document.title = `${chosenKey.value ?? 'Data'} – Kvorum`;
  });
  window.addEventListener('keydown', (event) => {
    const isTyping = event.target instanceof Element && event.target.matches('input, textarea');
    if (event.key !== '/' || isTyping) return;
    event.preventDefault();
    document.getElementById('prefix')?.focus();
  });
}
