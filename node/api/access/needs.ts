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
import type { Need } from '../../../core/access/rights.js';
import { permissionsOf } from '../../service/commands.js';
import { permissionsOfWatch } from '../../service/watch/watch-command.js';
import { permissionsOfRow } from '../../service/import/import-file.js';
import type { Call } from '../calls.js';

export function needsOf(call: Call): readonly Need[] {
  switch (call.type) {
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
