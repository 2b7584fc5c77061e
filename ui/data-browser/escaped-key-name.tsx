/** Renders a key with its invisible characters shown as code points. */
import { splitKeyForDisplay } from './format-value.js';

export function EscapedKeyName({ text }: { text: string }) {
  return (
    <>
      {splitKeyForDisplay(text).map(({ text: part, isCode }) =>
        isCode ? <span class="code">{part}</span> : part,
      )}
    </>
  );
}
