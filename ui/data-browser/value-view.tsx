/**
 * Displays a value as text, JSON or hex. Large values are truncated by default to keep the page responsive.
 */
import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { formatBytes } from '../components/format.js';
import type { StoredValue } from './selected-key.js';
import {
  availableFormats,
  formatHexDump,
  prettyPrintJson,
  decodeUtf8,
  type DisplayFormat,
} from './format-value.js';

const formWords: Record<DisplayFormat, string> = { text: 'Text', json: 'JSON', hex: 'Hex' };
const textLengthMax = 50_000;
const hexBytesMax = 4_096;

interface ValueViewProps {
  stored: StoredValue;
  /** Basis of the file name for downloads. */
  name: string;
}

export function ValueView({ stored, name }: ValueViewProps) {
  const text = useMemo(() => decodeUtf8(stored.bytes), [stored]);
  const forms = useMemo(() => availableFormats(text), [text]);
  const chosen = useSignal<DisplayFormat | null>(null);
  const isWhole = useSignal(false);
  const form = chosen.value !== null && forms.includes(chosen.value) ? chosen.value : (forms[0] ?? 'hex');
  const shown = useMemo(
    () => shownText(stored.bytes, text, form, isWhole.value),
    [stored, text, form, isWhole.value],
  );
  return (
    <div class="value-view">
      <div class="forms">
        <div role="group" aria-label="Show as" class="choice">
          {forms.map((one) => (
            <button
              type="button"
              key={one}
              aria-pressed={one === form}
              onClick={() => {
                chosen.value = one;
              }}
            >
              {formWords[one]}
            </button>
          ))}
        </div>
        <button type="button" class="plain-button" onClick={() => save(stored, name)}>
          Save as a file
        </button>
      </div>
      {stored.bytes.length === 0 ? (
        <p class="quiet">The value is empty.</p>
      ) : (
        <pre class={`shown ${form}`} tabindex={0} role="region" aria-label="Value">
          {shown.text}
        </pre>
      )}
      {shown.isWhole ? null : (
        <p class="note">
          This is the beginning.{' '}
          <button type="button" onClick={() => (isWhole.value = true)}>
            Show all {formatBytes(stored.bytes.length)}
          </button>
        </p>
      )}
    </div>
  );
}

function shownText(value: Uint8Array, text: string | null, form: DisplayFormat, all: boolean) {
  if (form === 'hex' || text === null) {
    const limit = all ? value.length : hexBytesMax;
    return { text: formatHexDump(value, limit), isWhole: value.length <= limit };
  }
  const whole = form === 'json' ? (prettyPrintJson(text) ?? text) : text;
  const limit = all ? whole.length : textLengthMax;
  return { text: whole.slice(0, limit), isWhole: whole.length <= limit };
}

/** Downloads the value through a blob URL, because a direct link could not carry the bearer token. */
function save({ bytes: value }: StoredValue, name: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([value], { type: 'application/octet-stream' }));
  link.download = name.replace(/[^\w.-]+/g, '-').slice(-100);
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}
