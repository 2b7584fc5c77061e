/** The child process side of `key-reader.ts`. It is the only part of a key restore that accesses the target. */
import { KeySource } from '../../../backup/read/key-source.js';
import { KeyReaderFailure, type KeyPart } from '../../../backup/restore-keys.js';
import { createPrivateDirectory } from '../../../platform/private-directory.js';
import type { FromKeyReader, ToKeyReader } from './key-reader.js';

/** Returns the message handler of the `key-reader` child process. */
export function createHandler(send: (message: FromKeyReader) => void) {
  let parts: AsyncGenerator<KeyPart, void, undefined> | null = null;
  return async (message: ToKeyReader): Promise<void> => {
    try {
      if (message.type === 'begin') {
        const workFolder = createPrivateDirectory(message.task.workFolder, 'kvorum-keys-');
        const source = await KeySource.open({ ...message.task, workFolder }, () => Date.now());
        parts = source.parts();
        send({ type: 'found', found: source.found });
        return;
      }
      const next = await parts?.next();
      send(next === undefined || next.done === true ? { type: 'over' } : { type: 'part', part: next.value });
    } catch (error) {
      if (!(error instanceof KeyReaderFailure)) throw error;
      send({ type: 'failed', reason: error.message, mayPass: error.mayPass });
    }
  };
}
