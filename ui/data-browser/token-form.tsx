/** Sign-in form for clusters with access control. The token is kept only in the page's memory. */
import { useRef } from 'preact/hooks';
import { signIn, signInReason } from './session.js';

export function TokenForm() {
  const field = useRef<HTMLInputElement>(null);
  const submit = (event: Event) => {
    event.preventDefault();
    void signIn(field.current?.value.trim() ?? '');
  };
  return (
    <form class="card token" onSubmit={submit}>
      <h2>Sign in</h2>
      <p id="token-why" role="status">
        {signInReason.value}
      </p>
      <label for="token">Token</label>
      <input
        id="token"
        ref={field}
        type="password"
        autocomplete="off"
        spellcheck={false}
        placeholder="kv_…"
        required
        aria-describedby="token-why token-note"
      />
      <p class="note" id="token-note">
        The token is kept in memory only. Reloading the page signs you out.
      </p>
      <button type="submit" class="main-button">
        Continue
      </button>
    </form>
  );
}
