/**
 * The id of one run of a process, as it tells everyone: a random text, and behind it what others have to know
 * of the process before they listen to it. Programs that know nothing of this take the whole for any text.
 *
 *   3f9c…e1.@home-of-the-ring-store.cfg.rpo
 *
 * *Home* is the place of the ring store that the process belongs to. It is handed to a process by whoever
 * starts it, never read from a disk, so a copy of a cluster that is started elsewhere does not bring it
 * along. *Abilities* name kinds of messages that the process understands.
 */
import { assert } from '../assert.js';
import { holds } from '../rules.js';

/**
 * A capability that some supported releases lack.
 *
 * - `cfg`: a controller accepts reports of rejected configuration.
 * - `rpo`: a worker accepts the `prune`, `checkedMark` and `longHold` requests.
 * - `idem`: a worker reads scoped idempotency records (`idempotency.ts`).
 * - `tx`: a worker evaluates the transaction features added after 0.2.0, such as version-only reads.
 * - `formatN`: a worker reads data format N (`data-format.ts`).
 */
export type Ability = 'cfg' | 'rpo' | 'idem' | 'tx' | `format${number}`;

/**
 * Capabilities that every supported release has. This release never checks them, but release 0.2.0 does: it
 * would withhold store commands, peer requests, backups, the access policy and partitions from a process that
 * omits them. Advertise them for as long as a rolling upgrade from 0.2.0 is supported.
 */
const baselineAbilities = ['orders', 'format2', 'ask', 'backup', 'acl'];

/** The capabilities of this release, in addition to the baseline. */
export const ownAbilities: readonly Ability[] = ['cfg', 'rpo', 'idem', 'tx'];

const separator = '.';
const homeMark = '@';
const runIdLengthMax = 128;
/** 64 bits, as hexadecimal digits. */
const randomLengthMin = 16;
const homePattern = /^[\w-]{0,64}$/;

export function isHome(text: string): boolean {
  return homePattern.test(text);
}

/**
 * Builds a run ID. The random part is shortened if a long home would exceed the maximum length.
 *
 * @param home - The deployment ID, or '' if there is none.
 */
export function formatRunId(random: string, home: string, abilities: readonly Ability[]): string {
  assert(isHome(home), 'a home is a short text of letters, digits, _ and -');
  const parts = home === '' ? [] : [`${homeMark}${home}`];
  const suffix = ['', ...parts, ...baselineAbilities, ...abilities].join(separator);
  const runId = random.slice(0, Math.max(randomLengthMin, runIdLengthMax - suffix.length)) + suffix;
  assert(runId.length <= runIdLengthMax, 'a run id fits its field');
  return runId;
}

/** '' if it has none. */
export function homeOfRun(runId: string): string {
  const home = runId.split(separator).find((part, at) => at > 0 && part.startsWith(homeMark));
  return home?.slice(homeMark.length) ?? '';
}

export function isAble(runId: string, ability: Ability): boolean {
  return runId.split(separator).indexOf(ability) > 0;
}

/**
 * Whether two processes belong to one ring store, as far as they tell: one that names no home was started by
 * hand.
 */
export function isSameHome(own: string, other: string): boolean {
  if (!holds('home-on-every-stream')) return true;
  return own === '' || other === '' || own === other;
}
