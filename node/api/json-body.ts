/** Strict parsing of JSON request bodies. All functions throw `malformed-body`. */
import { Buffer, isUtf8 } from 'node:buffer';
import { malformedBody } from '../service/row-form.js';

export type Fields = Readonly<Record<string, unknown>>;

/** Request bodies are nested less deeply. */
const depthMax = 4;

/** Parses a JSON body. Invalid UTF-8 is rejected, because replacement characters would merge distinct keys. */
export function parseJson(body: Uint8Array): unknown {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  if (!isUtf8(bytes))
    throw malformedBody(invalidFieldOf(bytes), 'it is not valid UTF-8; send binary values as valueBase64');
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch (error) {
    throw malformedBody('the body', `it is not JSON (${(error as Error).message})`);
  }
}

/** Returns the path of the first string that is not valid UTF-8, such as `do[1].key`. */
function invalidFieldOf(bytes: Buffer): string {
  const find = (value: unknown, path: string, depth: number): string | null => {
    if (typeof value === 'string') return isUtf8(Buffer.from(value, 'latin1')) ? null : path;
    if (typeof value !== 'object' || value === null || depth === depthMax) return null;
    for (const [name, child] of Object.entries(value)) {
      const found = find(
        child,
        Array.isArray(value) ? `${path}[${name}]` : `${path}.${name.slice(0, 40)}`,
        depth + 1,
      );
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

/** Returns a value that must be a JSON object. */
export function objectIn(value: unknown, where: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw malformedBody(where, 'it must be a JSON object');
}

/** Rejects the first field that is not in `known`. */
export function checkFields(row: Fields, known: readonly string[], where: string): void {
  const unknown = Object.keys(row).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw malformedBody(
      where,
      `unknown field ${JSON.stringify(unknown.slice(0, 80))}; known are ${known.join(', ')}`,
    );
}

/** Returns the `op` field of a row, after checking it and the names of the other fields. */
export function opIn<Op extends string>(
  row: Fields,
  fieldsByOp: Record<Op, readonly string[]>,
  where: string,
): Op {
  const { op } = row;
  if (typeof op !== 'string' || !Object.hasOwn(fieldsByOp, op))
    throw malformedBody(where, `op must be one of ${Object.keys(fieldsByOp).join(', ')}`);
  checkFields(row, ['op', ...fieldsByOp[op as Op]], where);
  return op as Op;
}
