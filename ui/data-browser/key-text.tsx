/** Renders a key with its invisible characters shown as code points. */
import { keyParts } from './format-value.js';

export function KeyText({ text }: { text: string }) {
  return (
    <>{keyParts(text).map(({ text: part, isCode }) => (isCode ? <span class="code">{part}</span> : part))}</>
  );
}
