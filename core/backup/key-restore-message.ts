/**
 * Keys of a backup that a worker writes into the store which it belongs to, as a client would. It works as
 * long as the controller that ordered it is there; another one has it gone on with, here or elsewhere.
 */
import { identifier, key } from '../protocol/message-fields.js';
import {
  ascii,
  boolean,
  list,
  optional,
  position,
  struct,
  tagged,
  time,
  u32,
  word,
} from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

/** For people to look at. */
export const namedMax = 10;
const names = list(key, namedMax);

const work = struct({
  /** One attempt at one restore. */
  run: identifier,
  /** A `WantedRestore` as JSON in ASCII. */
  wanted: ascii(8_192),
  /** Instead of the newest: the store as it was then, in milliseconds since 1970. */
  atMs: optional(time),
  /** What the keys begin with. */
  prefix: key,
  /** What happens to a value that differs. */
  existing: word(['keep', 'replace']),
  isDryRun: boolean,
  /** So many partitions of the backup were done before. */
  from: u32,
});

export const keyRestoreOrderCodec = tagged({ work, end: struct({ run: identifier }) });
export type KeyRestoreOrder = Decoded<typeof keyRestoreOrderCodec>;
export type KeyRestoreWork = Extract<KeyRestoreOrder, { type: 'work' }>;

/** Told every second, and when it is over. */
export const keyRestoreReport = struct({
  run: identifier,
  /** `waiting`: it cannot go on now, which may pass. */
  state: word(['working', 'waiting', 'done', 'failed']),
  /** Why it waits or has failed, as a sentence. */
  reason: ascii(512),
  /** Of the backup; '' until it is found. */
  id: ascii(64),
  instantMs: optional(time),
  partitions: u32,
  done: u32,
  /** Since this run began. `ended`: their time is over. For the others see
   * `node/service/import/row-writer.ts`. */
  counts: struct({
    created: position,
    replaced: position,
    equal: position,
    kept: position,
    ownerless: position,
    ended: position,
  }),
  /** Keys that are created or replaced, and those that differ and stay. */
  changed: names,
  kept: names,
});
export type KeyRestoreReport = Decoded<typeof keyRestoreReport>;
export type KeyCounts = KeyRestoreReport['counts'];

export const noKeys: KeyCounts = { created: 0, replaced: 0, equal: 0, kept: 0, ownerless: 0, ended: 0 };

export function sumOf(one: KeyCounts, other: KeyCounts): KeyCounts {
  return {
    created: one.created + other.created,
    replaced: one.replaced + other.replaced,
    equal: one.equal + other.equal,
    kept: one.kept + other.kept,
    ownerless: one.ownerless + other.ownerless,
    ended: one.ended + other.ended,
  };
}
