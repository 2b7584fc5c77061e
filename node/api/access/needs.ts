/**
 * Which keys a call touches or reveals, and how. Everything that the interface can be asked passes through
 * here before anything of it is performed. A new call, a new operation, and a new field of either do not
 * compile until this file says what they need.
 *
 * Revealed is also what an answer tells beside what was asked for: whether a condition holds and the version
 * that a `412` shows, the number that an increment makes, and, to a repeated request, the first answer. So a
 * write with a condition needs `read`, and a repetition needs what the first request did. That a write tells
 * whether there was a value belongs to writing.
 */
import type { Need, Verb } from '../../../core/access/rights.js';
import { rangeOfPrefix } from '../../../core/protocol/key-range.js';
import { permissionsOf } from '../../service/commands.js';
import { permissionsOfWatch } from '../../service/watch/watch-command.js';
import { permissionsOfRow } from '../../service/import/import-file.js';
import type { Call } from '../calls.js';
import type { ClaimCall } from '../queues/claim-call.js';

/** `never` if there is a field that is not listed: what it means for needs has not been thought of. */
type Known<Asked, Fields extends PropertyKey> = [Exclude<keyof Asked, Fields>] extends [never]
  ? Asked
  : never;

export function needsOf(call: Call): readonly Need[] {
  switch (call.type) {
    case 'claim':
      return ofClaim(call);
    case 'row':
      return permissionsOfRow(call);
    case 'watch':
      return permissionsOfWatch(call);
    case 'explain':
      // How its partition is, which says nothing of the key.
      return [call.isOwn ? { verb: 'view', keys: null } : { verb: 'read', keys: call.key }];
    case 'view':
      return [{ verb: 'view', keys: null }];
    case 'import':
      return [];
    default:
      return permissionsOf(call);
  }
}

/** Returns whether a permission is one that changes data. */
export function isWrite({ verb }: Need): boolean {
  return verb === 'write' || verb === 'delete';
}

/** Returns whether a request can change data. */
export function mayWrite(call: Call): boolean {
  return call.type === 'import' || needsOf(call).some(isWrite);
}

/** Whichever job it is, its value is told, and written anew. */
function ofClaim({ queue }: Known<ClaimCall, 'type' | 'queue' | 'ttlMs' | 'waitMs' | 'idempotencyKey'>) {
  return [toJobs('read', queue), toJobs('write', queue)];
}

function toJobs(verb: Verb, queue: Uint8Array): Need {
  return { verb, keys: rangeOfPrefix(queue) };
}
