/** Deletes one key. */
import type { Operation, IdempotentCommand } from '../operation.js';
import { toStoreOperation, toWriteResult, type WriteResult } from '../store-operations.js';
import { permissionsOfWrite, type Delete } from '../write.js';

export type DeleteCommand = Delete & IdempotentCommand;

export const deleteKeyOperation: Operation<DeleteCommand, WriteResult> = {
  access: 'write',

  permissions: permissionsOfWrite,

  run(command, caller, context, done) {
    const operation = toStoreOperation(command, command.idempotencyKey, context.limits);
    if (command.recordsNoOp === true) operation.recordsNoOp = true;
    context.write(caller, operation, (outcome) => done(toWriteResult(command, outcome)));
  },
};
