/** Formats values for display as text, pretty-printed JSON or a hex dump. Never produces markup. */
import { tryParseJson } from '../../core/json.js';

export type DisplayFormat = 'text' | 'json' | 'hex';

const hexColumns = 16;
/** Matches characters in a key that are invisible or affect how the rest is rendered. */
const hidden = /^ +| +$|[\p{Cc}\p{Zl}\p{Zp}\u061c\u200b-\u200f\u202a-\u202e\u2060-\u206f\ufeff]/gu;
/** JSON tokenizer: strings, empty arrays and objects, punctuation, other literals, and whitespace. */
const jsonParts = /"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s"{}[\],:]+|\s+/g;
/** Maximum length of a document that is pretty-printed. */
const jsonLengthMax = 2 ** 20;

/** Returns the display formats available for a value, the most informative first. */
export function availableDisplayFormats(text: string | null): DisplayFormat[] {
  if (text === null) return ['hex'];
  if (isLikelyBinary(text)) return ['hex', 'text'];
  return prettyPrintJson(text) === null ? ['text', 'hex'] : ['json', 'text', 'hex'];
}

/** Returns true if the text looks binary: it has a NUL, or over 10 control characters in the first 1,000. */
function isLikelyBinary(text: string): boolean {
  const controls = text.slice(0, 1_000).match(/[^\P{Cc}\t\n\r]/gu)?.length ?? 0;
  return text.includes('\0') || controls > 10;
}

/**
 * Pretty-prints a JSON object or array. Changes only whitespace, which preserves number precision and
 * property order. Returns null for any other or oversized input.
 */
export function prettyPrintJson(text: string): string | null {
  if (!/^\s*[{[]/.test(text) || text.length > jsonLengthMax) return null;
  if (tryParseJson(text) === undefined) return null;
  let depth = 0;
  const line = () => `\n${'  '.repeat(depth)}`;
  return text.replace(jsonParts, (part) => {
    if (part.startsWith('"')) return part;
    if (part.trim() === '') return '';
    if (/^[{[]./s.test(part)) return part.replace(/\s+/g, '');
    if (part === '{' || part === '[') {
      depth += 1;
      return part + line();
    }
    if (part === '}' || part === ']') {
      depth -= 1;
      return line() + part;
    }
    if (part === ',') return part + line();
    return part === ':' ? ': ' : part;
  });
}

/** Detects the line ending. Returns null for mixed line endings, which a textarea would alter. */
export function detectLineEnding(text: string): '\n' | '\r\n' | null {
  if (!text.includes('\r')) return '\n';
  return /\r(?!\n)|(?<!\r)\n/.test(text) ? null : '\r\n';
}

/** Formats a hex dump with 16 bytes per line: offset, hex bytes and printable characters. */
export function formatHexDump(bytes: Uint8Array, limit = bytes.length): string {
  const lines: string[] = [];
  for (let at = 0; at < Math.min(bytes.length, limit); at += hexColumns) {
    const row = [...bytes.subarray(at, at + hexColumns)];
    const codes = row.map((byte) => byte.toString(16).padStart(2, '0'));
    const halves = [codes.slice(0, 8).join(' ').padEnd(23), codes.slice(8).join(' ').padEnd(23)];
    const letters = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.'));
    lines.push(`${at.toString(16).padStart(6, '0')}  ${halves.join('  ')}  ${letters.join('')}`);
  }
  return lines.join('\n');
}

/** Elides the middle of a long name. The end is kept because it often distinguishes similar keys. */
export function elideMiddle(name: string, lengthMax: number): string {
  const letters = Array.from(name);
  const half = Math.floor(lengthMax / 2);
  if (letters.length <= lengthMax) return name;
  return `${letters.slice(0, half).join('')} … ${letters.slice(-half).join('')}`;
}

export interface KeyDisplayPart {
  text: string;
  /** Whether `text` is the code point notation of an invisible character. */
  isCode: boolean;
}

/**
 * Splits a key for display, replacing leading and trailing spaces and invisible characters with their code
 * points, so that they can be seen.
 */
export function splitKeyForDisplay(key: string): KeyDisplayPart[] {
  const parts: KeyDisplayPart[] = [];
  let at = 0;
  for (const { 0: found, index } of key.matchAll(hidden)) {
    if (index > at) parts.push({ text: key.slice(at, index), isCode: false });
    for (const character of found) parts.push({ text: codeOf(character), isCode: true });
    at = index + found.length;
  }
  if (at < key.length) parts.push({ text: key.slice(at), isCode: false });
  return parts;
}

function codeOf(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `U+${code}`;
}
