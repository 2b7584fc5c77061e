/** State of the data browser. Keeps the view in sync with the route, the user's identity and watch events. */
import { computed, effect, signal } from '@preact/signals';
import { followBrowser, place, replaceAddress } from './address.js';
import { FolderList } from './folder-list.js';
import { LiveChanges } from './live-changes.js';
import type { LiveState } from './live-changes.js';
import { OpenKey } from './open-key.js';
import { addressOf } from './place.js';
import type { Place } from './place.js';
import { mayDo, mayList } from './rights.js';
import { identity, rules } from './session.js';
import { isWritten, mayDrop } from './written.js';

export const folders = new FolderList();
/** The selected key, or null if there is none. */
export const openKey = signal<OpenKey | null>(null);
export const liveState = signal<LiveState>('connecting');
/** Whether the new-key form is shown in place of the selected key. */
export const isCreating = signal(false);

const listed = computed(() => place.value.prefix);
const listedAfter = computed(() => place.value.after);
const chosenKey = computed(() => place.value.key);

const live = new LiveChanges({
  became: (state) => {
    liveState.value = state;
  },
  changed(key) {
    if (key === null || key.startsWith(listed.peek())) folders.refresh();
    const open = openKey.peek();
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
  if (isWritten.peek() && (!isKnown || key === openKey.peek()?.key)) return;
  openKey.peek()?.close();
  const open = key === null ? null : new OpenKey(key);
  openKey.value = open;
  void open?.read();
  void open?.readHome();
}

function watchBoth(): void {
  const [prefix, key] = [listed.value, chosenKey.value];
  if (identity.value === null) return live.follow(null);
  const isListed = mayList(rules.value, prefix);
  const isApart = key !== null && mayDo(rules.value, 'read', key) && !(isListed && key.startsWith(prefix));
  live.follow(
    isListed || isApart ? { prefix: isListed ? prefix : undefined, key: isApart ? key : undefined } : null,
  );
}

/** Navigation guard. Asks for confirmation if navigating to `key` would discard unsaved changes. */
function mayShow({ key }: Place): boolean {
  const stays = isCreating.peek() ? key === null : key === chosenKey.peek();
  return stays || mayDrop();
}

/** Filters the list as the user types a prefix. A key with unsaved changes stays open. */
export function narrowTo(prefix: string): void {
  const isHeld = isWritten.peek() && !isCreating.peek();
  replaceAddress(addressOf({ prefix, key: isHeld ? chosenKey.peek() : null }));
}

export function beginNewKey(): void {
  if (isCreating.peek() || !mayDrop()) return;
  const open = openKey.peek();
  if (open !== null) open.isEditing.value = false;
  isCreating.value = true;
}

export function followAddress(): void {
  followBrowser(mayShow);
  effect(showFolder);
  effect(showKey);
  effect(watchBoth);
  effect(() => {
    // Selecting a key closes the new-key form.
    if (place.value.key !== null) isCreating.value = false;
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
