/** The registry of operations. Each key is the `type` of the operation's command. */
import type { RequiredPermission } from '../../core/access/permissions.js';
import type { Operation, HasTypeField } from './operation.js';
import { enqueue } from './operations/enqueue.js';
import { batch } from './operations/batch.js';
import { claim } from './operations/claim.js';
import { deleteRange } from './operations/delete-range.js';
import { deleteKey } from './operations/delete.js';
import { exportKeys } from './operations/export.js';
import { getVersion } from './operations/get-version.js';
import { get } from './operations/get.js';
import { history } from './operations/history.js';
import { increment } from './operations/increment.js';
import { list } from './operations/list.js';
import { put } from './operations/put.js';
import { redrive } from './operations/redrive.js';
import { release } from './operations/release.js';
import { renew } from './operations/renew.js';
import { transaction } from './operations/transaction.js';

const operations = {
  enqueue,
  batch,
  claim,
  delete: deleteKey,
  deleteRange,
  export: exportKeys,
  get,
  getVersion,
  history,
  increment,
  list,
  put,
  redrive,
  release,
  renew,
  transaction,
};

type Operations = typeof operations;

export type Command = Parameters<Operations[keyof Operations]['run']>[0];

/** The result type of a command. */
export type ResultOf<C extends Command> = Parameters<Parameters<Operations[C['type']]['run']>[3]>[0] &
  HasTypeField;

/** Returns the operation that implements a command. */
export function operationFor<C extends Command>(command: C): Operation<C, ResultOf<C>> {
  return operations[command.type] as Operation<C, ResultOf<C>>;
}

/** Returns the permissions that a command requires. */
export function permissionsOf(command: Command): readonly RequiredPermission[] {
  return operationFor(command).permissions(command);
}
