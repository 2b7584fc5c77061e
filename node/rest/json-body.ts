/** Decodes JSON request bodies. */
import { Buffer, isUtf8 } from 'node:buffer';
import { malformedBodyError } from '../service/json-fields.js';
import { jsonStructureProblem } from '../service/json-validation.js';

/**
 * Maximum nesting depth that is searched for invalid UTF-8. Valid request bodies are never nested this
 * deeply.
 */
const depthMax = 4;
/** Maximum size of a body in which invalid UTF-8 is located, because the search parses it without a limit. */
const searchedBytesMax = 16 * 1024;
const invalidUtf8 = 'the text is not valid UTF-8; send binary values as valueBase64';

/**
 * Parses a JSON body, or throws `malformed-body`. Invalid UTF-8 is rejected, because replacement characters
 * would merge distinct keys.
 */
export function parseJson(body: Uint8Array): unknown {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  if (!isUtf8(bytes)) throw malformedBodyError(invalidFieldOf(bytes), invalidUtf8);
  const text = bytes.toString('utf8');
  const problem = jsonStructureProblem(text);
  if (problem !== null) throw malformedBodyError('the body', problem);
  try {
    return JSON.parse(text);
  } catch (error) {
    throw malformedBodyError('the body', `the content is not JSON (${(error as Error).message})`);
  }
}

/**
 * Locates invalid UTF-8 in a JSON body, for an error message. Returns the first affected field, such as
 * `field do[1].key`, or `the body` if no field can be identified.
 */
function invalidFieldOf(bytes: Buffer): string {
  if (bytes.length > searchedBytesMax) return 'the body';
  const find = (value: unknown, path: string, depth: number): string | null => {
    if (typeof value === 'string') return isUtf8(Buffer.from(value, 'latin1')) ? null : path;
    if (typeof value !== 'object' || value === null || depth === depthMax) return null;
    for (const [name, child] of Object.entries(value)) {
      const step = Array.isArray(value) ? `[${name}]` : `.${name.slice(0, 40)}`;
      const found = find(child, path + step, depth + 1);
      if (found !== null) return found;
    }
    return null;
  };
  try {
    // Latin-1 preserves the bytes. Escapes are removed, because they would produce other characters.
    const path = find(JSON.parse(bytes.toString('latin1').replace(/\\(?:u[\da-f]{4}|.)/gi, '_')), '', 0);
    return path === null || path === '' ? 'the body' : `field ${path.replace(/^\./, '')}`;
  } catch {
    return 'the body';
  }
}
