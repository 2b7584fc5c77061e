/** The registry of operations. Each key is the `type` of the operation's command. */
import type { RequiredPermission } from '../../core/access/permissions.js';
import type { Operation, TypeTaggedValue } from './operation.js';
import { enqueueJobOperation } from './operations/enqueue.js';
import { batchOperation } from './operations/batch.js';
import { claimJobOperation } from './operations/claim.js';
import { deleteRangeOperation } from './operations/delete-range.js';
import { deleteKeyOperation } from './operations/delete.js';
import { exportKeysOperation } from './operations/export.js';
import { getVersionOperation } from './operations/get-version.js';
import { getKeyOperation } from './operations/get.js';
import { keyHistoryOperation } from './operations/history.js';
import { incrementKeyOperation } from './operations/increment.js';
import { listKeysOperation } from './operations/list.js';
import { putKeyOperation } from './operations/put.js';
import { queueStatsOperation } from './operations/queue-stats.js';
import { redriveJobsOperation } from './operations/redrive.js';
import { releaseJobOperation } from './operations/release.js';
import { renewTtlOperation } from './operations/renew.js';
import { getStateOperation, updateStateOperation } from './operations/terraform-state.js';
import { runTransactionOperation } from './operations/transaction.js';

const operations = {
  enqueue: enqueueJobOperation,
  batch: batchOperation,
  claim: claimJobOperation,
  delete: deleteKeyOperation,
  deleteRange: deleteRangeOperation,
  export: exportKeysOperation,
  get: getKeyOperation,
  getTerraformState: getStateOperation,
  getVersion: getVersionOperation,
  history: keyHistoryOperation,
  increment: incrementKeyOperation,
  list: listKeysOperation,
  put: putKeyOperation,
  queueStats: queueStatsOperation,
  redrive: redriveJobsOperation,
  release: releaseJobOperation,
  renew: renewTtlOperation,
  transaction: runTransactionOperation,
  updateTerraformState: updateStateOperation,
};

type Operations = typeof operations;

export type Command = Parameters<Operations[keyof Operations]['run']>[0];

/** The result type of a command. */
export type CommandResultOf<C extends Command> = Parameters<Parameters<Operations[C['type']]['run']>[3]>[0] &
  TypeTaggedValue;

/** Returns the operation that implements a command. */
export function operationForCommand<C extends Command>(command: C): Operation<C, CommandResultOf<C>> {
  return operations[command.type] as Operation<C, CommandResultOf<C>>;
}

/** Returns the permissions that a command requires. */
export function permissionsOfCommand(command: Command): readonly RequiredPermission[] {
  return operationForCommand(command).permissions(command);
}
