/**
 * Entry point of the child process that reads keys from a backup, for the CLI and for workers. It runs at low
 * priority, and is the only part of a key restore that reads the target's credentials.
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
// Ctrl-C is meant for the parent. This process exits when the parent disconnects.
process.on('SIGINT', () => undefined);
// The parent has received all keys or has exited.
process.on('disconnect', () => process.exit(0));
