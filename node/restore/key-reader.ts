/**
 * The program that reads keys out of a backup, for the command line and for workers: a process of its own,
 * which gives way to all other work. It alone reads the credentials of the target.
 */
import { privateFolder } from '../../platform/private-folder.js';
import type {
  FromKeyReader,
  KeyPart,
  KeyReaderTask,
  ToKeyReader,
} from '../../platform/restore/key-reader.js';
import { TargetFailure } from '../backup/target.js';
import { KeySource } from './key-source.js';

let parts: AsyncGenerator<KeyPart, void, undefined> | null = null;

async function begin(task: KeyReaderTask): Promise<FromKeyReader> {
  const folder = privateFolder(task.workFolder, 'kvorum-keys-', ['SIGTERM', 'SIGHUP']);
  const source = await KeySource.open({ ...task, workFolder: folder }, () => Date.now());
  parts = source.parts();
  return { type: 'found', found: source.found };
}

async function answerTo(message: ToKeyReader): Promise<FromKeyReader> {
  try {
    if (message.type === 'begin') return await begin(message.task);
    const next = await parts?.next();
    return next === undefined || next.done === true ? { type: 'over' } : { type: 'part', part: next.value };
  } catch (error) {
    const mayPass = error instanceof TargetFailure && error.kind !== 'missing';
    return { type: 'failed', reason: (error as Error).message, mayPass };
  }
}

process.on('message', (message: ToKeyReader) => {
  void answerTo(message).then((answer) => process.send?.(answer));
});
// Ctrl-C means whoever has started this: it ends with that.
process.on('SIGINT', () => undefined);
// Whoever writes the keys has all, or is gone.
process.on('disconnect', () => process.exit(0));
