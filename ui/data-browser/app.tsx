/**
 * Root component of the data browser: the current identity, the key list on the left, and the selected key on
 * the right.
 */
import { LiveIndicator, NavigationBar, Button } from '../components/layout.js';
import { isNewKeyFormOpen, watchConnectionState, selectedKey } from './app-state.js';
import { KeyListView } from './key-list-view.js';
import { KeyView } from './key-view.js';
import type { WatchConnectionState } from './key-change-watcher.js';
import { NewKeyForm } from './new-key-form.js';
import {
  signIn,
  retrySignIn,
  sessionError,
  hasToken,
  signedInIdentity,
  statusPageUrl,
  signInReason,
} from './session.js';
import { TokenForm } from './token-form.js';
import { hasUnsavedChanges, confirmDiscard } from './unsaved-changes.js';

const liveLabels: Record<WatchConnectionState, string> = {
  connecting: 'connecting',
  live: 'live',
  busy: 'polling every 2 s',
  lost: 'disconnected',
};

export function App() {
  return (
    <>
      {signInReason.value === null && signedInIdentity.value !== null ? (
        <a class="skip" href="#keys-title" onClick={skipToKeys}>
          Skip to the keys
        </a>
      ) : null}
      <Header />
      {sessionError.value === '' ? null : <FailureBanner />}
      <main>
        {signInReason.value === null ? null : <TokenForm />}
        <Panes />
      </main>
    </>
  );
}

/**
 * Handles the "Skip to the keys" link by focusing the prefix field. The link is not followed, because that
 * would overwrite the route in the URL fragment.
 */
function skipToKeys(event: Event): void {
  event.preventDefault();
  document.getElementById('prefix')?.focus();
}

function Header() {
  return (
    <NavigationBar currentPage="data" cluster={statusPageUrl.value} data="#">
      {hasToken.value && signedInIdentity.value !== null ? (
        <p class="note who">
          <span>{signedInIdentity.value.subject}</span>{' '}
          <Button label="Sign out" class="plain-button" onClick={signOut} />
        </p>
      ) : null}
      {signedInIdentity.value === null ? null : (
        <LiveIndicator state={watchConnectionState.value}>
          {liveLabels[watchConnectionState.value]}
        </LiveIndicator>
      )}
    </NavigationBar>
  );
}

function signOut(): void {
  if (confirmDiscard()) void signIn('');
}

function FailureBanner() {
  return (
    <div class="banner" role="alert">
      {sessionError.value} <Button label="Try again" onClick={() => void retrySignIn()} />
    </div>
  );
}

function Panes() {
  const isSignedIn = signedInIdentity.value !== null;
  // If the token expires during an edit, keep the panes mounted so that the draft survives signing in again.
  if (!isSignedIn && !hasUnsavedChanges.value) return null;
  const selected = selectedKey.value;
  const keyPane = selected === null ? <EmptyPane /> : <KeyView key={selected.key} selected={selected} />;
  const hasKey = isNewKeyFormOpen.value || selected !== null;
  return (
    <div class="panes" data-open={hasKey ? 'key' : 'list'} hidden={!isSignedIn}>
      <KeyListView />
      {isNewKeyFormOpen.value ? <NewKeyForm /> : keyPane}
    </div>
  );
}

function EmptyPane() {
  return (
    <section class="card value nothing">
      <p class="quiet">Select a key to view its value.</p>
      <p class="quiet">
        Press <kbd>/</kbd> to search, and <kbd>↑</kbd> or <kbd>↓</kbd> to move through the list.
      </p>
    </section>
  );
}
