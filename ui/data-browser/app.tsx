/**
 * Root component of the data browser: the current identity, the key list on the left, and the selected key on
 * the right.
 */
import { LiveIndicator, NavigationBar } from '../components/layout.js';
import { isCreating, liveState, selectedKey } from './app-state.js';
import { FolderView } from './folder-view.js';
import { KeyView } from './key-view.js';
import type { LiveState } from './live-changes.js';
import { NewKey } from './new-key.js';
import { signIn, retrySignIn, failure, hasToken, identity, statusPageUrl, signInReason } from './session.js';
import { TokenForm } from './token-form.js';
import { hasUnsavedChanges, confirmDiscard } from './unsaved-changes.js';

const liveWords: Record<LiveState, string> = {
  connecting: 'connecting',
  live: 'live',
  busy: 'every 2 s',
  lost: 'not live',
};

export function App() {
  return (
    <>
      {signInReason.value === null && identity.value !== null ? (
        <a class="skip" href="#keys-title" onClick={skipToKeys}>
          Skip to the keys
        </a>
      ) : null}
      <Header />
      {failure.value === '' ? null : <Unanswered />}
      <main>
        {signInReason.value === null ? null : <TokenForm />}
        <Panes />
      </main>
    </>
  );
}

/** Moves focus without following the link, because the URL fragment holds the route. */
function skipToKeys(event: Event): void {
  event.preventDefault();
  document.getElementById('prefix')?.focus();
}

function Header() {
  return (
    <NavigationBar here="data" cluster={statusPageUrl.value} data="#">
      {hasToken.value && identity.value !== null ? (
        <p class="note who">
          <span>{identity.value.subject}</span>{' '}
          <button type="button" class="plain-button" onClick={forgetToken}>
            Sign out
          </button>
        </p>
      ) : null}
      {identity.value === null ? null : (
        <LiveIndicator state={liveState.value}>{liveWords[liveState.value]}</LiveIndicator>
      )}
    </NavigationBar>
  );
}

function forgetToken(): void {
  if (confirmDiscard()) void signIn('');
}

function Unanswered() {
  return (
    <div class="banner" role="alert">
      {failure.value}{' '}
      <button type="button" onClick={() => void retrySignIn()}>
        Try again
      </button>
    </div>
  );
}

function Panes() {
  const isKnown = identity.value !== null;
  // If the token expires during an edit, keep the panes mounted so that the draft survives signing in again.
  if (!isKnown && !hasUnsavedChanges.value) return null;
  const open = selectedKey.value;
  const hasKey = isCreating.value || open !== null;
  return (
    <div class="panes" data-open={hasKey ? 'key' : 'list'} hidden={!isKnown}>
      <FolderView />
      {isCreating.value ? <NewKey /> : open === null ? <Nothing /> : <KeyView key={open.key} open={open} />}
    </div>
  );
}

function Nothing() {
  return (
    <section class="card value nothing">
      <p class="quiet">Choose a key to see its value.</p>
      <p class="quiet">
        <kbd>/</kbd> goes to the field for keys, <kbd>↑</kbd> and <kbd>↓</kbd> through the list.
      </p>
    </section>
  );
}
