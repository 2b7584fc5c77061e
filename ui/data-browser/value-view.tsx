/**
 * Displays a value as text, JSON or hex. Large values are truncated by default to keep the page responsive.
 */
import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { formatBytes } from '../components/format.js';
import type { StoredValue } from './selected-key.js';
import {
  availableDisplayFormats,
  formatHexDump,
  prettyPrintJson,
  type DisplayFormat,
} from './format-value.js';
import { Button } from '../components/layout.js';
import { tryDecodeUtf8 } from '../../client/src/utf8.js';

const formatLabels: Record<DisplayFormat, string> = { text: 'Text', json: 'JSON', hex: 'Hex' };
const maxTextLength = 50_000;
const maxHexBytes = 4_096;

interface ValueViewProps {
  stored: StoredValue;
  /** The key, from which the file name of a download is derived. */
  name: string;
}

export function ValueView({ stored, name }: ValueViewProps) {
  const text = useMemo(() => tryDecodeUtf8(stored.bytes), [stored]);
  const formats = useMemo(() => availableDisplayFormats(text), [text]);
  const chosen = useSignal<DisplayFormat | null>(null);
  const isComplete = useSignal(false);
  const format =
    chosen.value !== null && formats.includes(chosen.value) ? chosen.value : (formats[0] ?? 'hex');
  const shown = useMemo(
    () => shownText(stored.bytes, text, format, isComplete.value),
    [stored, text, format, isComplete.value],
  );
  return (
    <div class="value-view">
      <div class="forms">
        <div role="group" aria-label="Show as" class="choice">
          {formats.map((one) => (
            <Button
              key={one}
              label={formatLabels[one]}
              aria-pressed={one === format}
              onClick={() => (chosen.value = one)}
            />
          ))}
        </div>
        <Button label="Download" class="plain-button" onClick={() => save(stored, name)} />
      </div>
      {stored.bytes.length === 0 ? (
        <p class="quiet">The value is empty.</p>
      ) : (
        <pre class={`shown ${format}`} tabindex={0} role="region" aria-label="Value">
          {shown.text}
        </pre>
      )}
      {shown.isComplete ? null : (
        <p class="note">
          The value is truncated.{' '}
          <Button
            label={`Show all ${formatBytes(stored.bytes.length)}`}
            onClick={() => (isComplete.value = true)}
          />
        </p>
      )}
    </div>
  );
}

function shownText(value: Uint8Array, text: string | null, format: DisplayFormat, all: boolean) {
  if (format === 'hex' || text === null) {
    const limit = all ? value.length : maxHexBytes;
    return { text: formatHexDump(value, limit), isComplete: value.length <= limit };
  }
  const fullText = format === 'json' ? (prettyPrintJson(text) ?? text) : text;
  const limit = all ? fullText.length : maxTextLength;
  return { text: fullText.slice(0, limit), isComplete: fullText.length <= limit };
}

/** Downloads the value through a blob URL, because a direct link could not carry the bearer token. */
function save({ bytes: value }: StoredValue, name: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([value], { type: 'application/octet-stream' }));
  link.download = name.replace(/[^\w.-]+/g, '-').slice(-100);
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}
