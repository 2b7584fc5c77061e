/** Runs the production backup supervisor of a worker with a simulated child process, which writes no files. */
import type { BackupReport } from '../../core/backup/backup-message.js';
import type { BackupWriterCommand, BackupWriterReport } from '../../node/backup/snapshot/backup-ipc.js';
import {
  BackupSupervisor,
  type BackupSupervisorOptions,
} from '../../node/backup/snapshot/backup-supervisor.js';
import type { BackupHandlers } from '../../node/ports.js';
import { VirtualRuntime } from './applications/virtual-runtime.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

const childMs = 20;

export function superviseBackups(
  { scheduler, random }: World,
  run: WorkerRun,
  options: Omit<BackupSupervisorOptions, 'tablePath'>,
): Omit<BackupHandlers, 'handleLogCommand'> {
  const { process } = run;
  const runtime = new VirtualRuntime(scheduler, process.machine, random.derive('backups'), (callback) =>
    process.enter(callback),
  );
  const supervisor = new BackupSupervisor({
    ...options,
    tablePath: '',
    startChild: (output) => startWriter(run, output),
  });
  return {
    handleCommand: (controller, command) => runtime.run(() => supervisor.handleCommand(controller, command)),
    controllerDisconnected: (controller) => runtime.run(() => supervisor.controllerDisconnected(controller)),
  };
}

function startWriter({ process, node }: WorkerRun, output: (message: BackupWriterReport) => void) {
  let run = '';
  const reply = (report: BackupReport, readId = 0) => output({ type: 'report', readId, report });
  const handle = (command: BackupWriterCommand): void => {
    switch (command.type) {
      case 'begin':
        run = command.location.run;
        return;
      case 'archive':
        return command.partitions.forEach((partition) => output({ type: 'follow', partition }));
      case 'following':
        return node.disk.perform('tableReads', process, childMs, 'partition dumped', () =>
          reply({ type: 'archived', run, partition: command.partition, files: [] }, command.readId),
        );
      case 'entries':
        return output({ type: 'taken', bytes: command.packed.length });
      case 'finish':
        return reply({ ...command, type: 'finished', run, files: [] });
      case 'publish':
        return reply({ type: 'published', run, reason: '' });
      case 'drop':
      case 'pruneAndList':
        return;
    }
  };
  return {
    send: (command: BackupWriterCommand) => process.later(childMs, 'backup child', () => handle(command)),
    end: () => undefined,
  };
}
