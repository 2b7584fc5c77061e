/** Form fields for a value: text or an uploaded file, and its media type. */
import { useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';
import { formatBytes } from '../components/format.js';
import { prettyPrintJson } from './format-value.js';
import { Button, ErrorMessage } from '../components/layout.js';
import type { ValueDraft } from './selected-key.js';
import { tryParseJson } from '../../core/json.js';

interface ValueFieldsProps {
  /** Initial text, or null if the value cannot be edited as text. */
  text: string | null;
  /** Line ending to restore on save, because a textarea normalizes line endings to LF. */
  lineEnd: '\n' | '\r\n';
  type: string;
  /** Called with the current input, or with null if there is no value to store. */
  changed: (values: ValueDraft | null) => void;
}

/** A file that the user has selected. Its content is read asynchronously. */
type Upload =
  | { name: string; state: 'reading' | 'failed'; bytes: null }
  | { name: string; state: 'ready'; bytes: Uint8Array<ArrayBuffer> };

const types = ['text/plain', 'application/json', 'application/octet-stream'];
const rowsMin = 6;
const rowsMax = 24;

export function ValueInputFields({ text: before, lineEnd, type: typeBefore, changed }: ValueFieldsProps) {
  const text = useSignal(before?.replaceAll('\r\n', '\n') ?? null);
  const file = useSignal<Upload | null>(null);
  const type = useSignal(typeBefore);
  const written = file.value === null ? encodeText(text.value, lineEnd) : file.value.bytes;
  // `useEffect` would run after the next paint, so an earlier submit would save the previous input.
  useLayoutEffect(() => {
    changed(written === null ? null : { bytes: written, type: type.value });
  }, [text.value, file.value, type.value]);
  const pick = async (input: HTMLInputElement) => {
    const [picked] = input.files ?? [];
    if (picked === undefined) return;
    const pending: Upload = { name: picked.name, state: 'reading', bytes: null };
    file.value = pending;
    if (picked.type !== '') type.value = picked.type;
    const result = await readUpload(picked);
    // The user may have selected another file in the meantime.
    if (file.value === pending) file.value = result;
  };
  const isInvalidJson =
    file.value === null &&
    type.value.startsWith('application/json') &&
    tryParseJson(text.value ?? '') === undefined;
  const formatted = prettyPrintJson(text.value ?? '');
  const lines = (text.value ?? '').split('\n').length;
  return (
    <>
      {file.value === null && text.value !== null ? (
        <label class="field">
          <span>Value</span>
          <textarea
            rows={Math.min(rowsMax, Math.max(rowsMin, lines + 1))}
            spellcheck={false}
            value={text.value}
            onInput={(event) => (text.value = event.currentTarget.value)}
          />
        </label>
      ) : (
        <UploadStatus upload={file.value} />
      )}
      {lines > 1 || formatted === null || formatted === text.value ? null : (
        <p>
          <Button label="Format JSON" class="plain-button" onClick={() => (text.value = formatted)} />
        </p>
      )}
      {isInvalidJson ? <p class="warning">The value is not valid JSON.</p> : null}
      <div class="fields">
        <label class="field">
          <span>Content type</span>
          <input
            type="text"
            list="types"
            spellcheck={false}
            value={type.value}
            onInput={(event) => (type.value = event.currentTarget.value)}
          />
          <datalist id="types">
            {types.map((one) => (
              <option key={one} value={one} />
            ))}
          </datalist>
        </label>
        <label class="field">
          <span>Upload file</span>
          <input type="file" onChange={(event) => void pick(event.currentTarget)} />
        </label>
      </div>
    </>
  );
}

function UploadStatus({ upload }: { upload: Upload | null }) {
  if (upload === null)
    return <p class="quiet">This value cannot be edited as text. Upload a file to replace it.</p>;
  const { name, state, bytes } = upload;
  if (state === 'failed') return <ErrorMessage message={`Cannot read ${name}. Select another file.`} />;
  return (
    <p class="quiet">{state === 'ready' ? `${name}, ${formatBytes(bytes.length)}` : `Reading ${name}…`}</p>
  );
}

async function readUpload(file: File): Promise<Upload> {
  try {
    return { name: file.name, state: 'ready', bytes: new Uint8Array(await file.arrayBuffer()) };
  } catch {
    return { name: file.name, state: 'failed', bytes: null };
  }
}

function encodeText(text: string | null, lineEnd: string): Uint8Array<ArrayBuffer> | null {
  return text === null ? null : new TextEncoder().encode(text.replaceAll('\n', lineEnd));
}
