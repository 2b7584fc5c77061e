/** What the page shows follows its address, who looks, and what changes in the store. */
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
/** Null where none is chosen. */
export const openKey = signal<OpenKey | null>(null);
export const liveState = signal<LiveState>('connecting');
/** The form for a new key is shown instead. */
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
  // A token has ended while they wrote: with another one they go on.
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

/** What is written stays with its key, and in the form for a new one until a key is chosen. */
function mayShow({ key }: Place): boolean {
  const stays = isCreating.peek() ? key === null : key === chosenKey.peek();
  return stays || mayDrop();
}

/** While somebody types how a key begins. Whoever writes a value keeps it meanwhile. */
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
    // Whoever goes somewhere else has changed their mind.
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
