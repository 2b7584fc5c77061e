/**
 * Child process that reads keys from a backup on behalf of `backup-key-reader.ts`. During a key restore, only this
 * process accesses the backup target.
 */
import { BackupKeyBatchReader } from '../../../backup/read/backup-key-batch-reader.js';
import { KeyReaderError, type RestoredRowBatch } from '../../../backup/restore-keys.js';
import { createPrivateDirectory } from '../../../platform/private-directory.js';
import {
  keyReaderDirectoryPrefix,
  type BackupKeyReaderResponse,
  type BackupKeyReaderRequest,
} from './backup-key-reader.js';

/** Returns the message handler of the `key-reader` child process. */
export function createMessageHandler(send: (message: BackupKeyReaderResponse) => void) {
  let batches: AsyncGenerator<RestoredRowBatch, void, undefined> | null = null;
  return async (message: BackupKeyReaderRequest): Promise<void> => {
    try {
      if (message.type === 'begin') {
        const workDirectory = createPrivateDirectory(message.task.workDirectory, keyReaderDirectoryPrefix);
        const source = await BackupKeyBatchReader.open({ ...message.task, workDirectory }, () => Date.now());
        batches = source.batches();
        send({ type: 'found', found: source.found });
        return;
      }
      const next = await batches?.next();
      send(next === undefined || next.done === true ? { type: 'over' } : { type: 'part', batch: next.value });
    } catch (error) {
      if (!(error instanceof KeyReaderError)) throw error;
      send({ type: 'failed', reason: error.message, isTransient: error.isTransient });
    }
  };
}
