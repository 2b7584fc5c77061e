/**
 * Keys that end by themselves. Beside such a key lie two hidden ones, whose names begin with a zero byte, as
 * no other name does: when it ends, by the clock of the partition's log; and the same in an order in which
 * those that are due come first. Only an entry of the log ends a key, so no replica hides one by its own
 * clock.
 *
 *   \0k KEY                       -> "DEADLINE TTL EPOCH-SEQ": of the value that ends; another one does not.
 *                                    Behind that its owner, if it ends with another key (`ties.ts`)
 *   \0t DEADLINE (16 digits) KEY  -> empty
 */
import { keyText } from './entry.js';
import type { Version } from './operation.js';

/** Hidden names are longer than the keys that they stand for. */
export const expiringKeyBytesMax = 1_000;

const digits = 16;
const byKey = 0x6b;
const byDeadline = 0x74;

export interface Deadline {
  /** Log time, in milliseconds. */
  at: number;
  ttlMs: number;
  version: Version;
  /** The text of the key that it ends with: then it has no time of its own. */
  owner?: string;
}

export function isHidden(key: string): boolean {
  return key.charCodeAt(0) === 0;
}

/** The key that a name belongs to, and lies with: the name itself, unless it is hidden. */
export function ownerOf(name: Uint8Array): Uint8Array {
  if (name[0] !== 0) return name;
  return ownerOf(name.subarray(name[1] === byDeadline ? 2 + digits : 2));
}

function named(kind: number, text: string, key: Uint8Array): Uint8Array {
  const name = new Uint8Array(2 + text.length + key.length);
  name[1] = kind;
  for (let at = 0; at < text.length; at += 1) name[2 + at] = text.charCodeAt(at);
  name.set(key, 2 + text.length);
  return name;
}

export function deadlineKey(key: Uint8Array): Uint8Array {
  return named(byKey, '', key);
}

export function dueKey(at: number, key: Uint8Array): Uint8Array {
  return named(byDeadline, String(at).padStart(digits, '0'), key);
}

/**
 * An internal key that never exists. A log entry needs at least one change, so an entry whose only purpose is
 * to record the log time deletes this key.
 */
export const clockKey = dueKey(0, new Uint8Array(0));

/** Of a `dueKey`: when it is due, and the key that it stands for. */
export function parseDueKey(name: Uint8Array): { at: number; key: Uint8Array } {
  return { at: Number(keyText(name.subarray(2, 2 + digits))), key: name.slice(2 + digits) };
}

export function formatDeadline({ at, ttlMs, version, owner }: Deadline): Uint8Array {
  const behind = owner === undefined ? '' : ` ${owner}`;
  const text = `${at} ${ttlMs} ${version.epoch}-${version.seq}${behind}`;
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

export function parseDeadline(value: Uint8Array): Deadline {
  const text = keyText(value);
  const [at = 0, ttlMs = 0, epoch = 0, seq = 0] = text.split(/[ -]/, 4).map(Number);
  const deadline = { at, ttlMs, version: { epoch, seq } };
  const ownerAt = text.indexOf(' ', text.indexOf('-'));
  return ownerAt < 0 ? deadline : { ...deadline, owner: text.slice(ownerAt + 1) };
}
