/** The watchdog process (see `watchdog.ts`). It reads instructions from stdin, which closes when the CLI exits. */
import { createInterface } from 'node:readline';
import { CommandProcessTree } from './command-process-tree.js';
import { maxSigtermGraceMs, monotonicMs, type WatchdogCommand } from './watchdog.js';

let instruction: WatchdogCommand | null = null;
let timer: NodeJS.Timeout | undefined;

async function stop({ command, killAt, isTerminated }: WatchdogCommand): Promise<void> {
  instruction = null;
  const deadline = Math.min(killAt ?? Infinity, monotonicMs() + maxSigtermGraceMs);
  const processes = new CommandProcessTree(command);
  if (!isTerminated) processes.signal('SIGTERM');
  processes.signal('SIGCONT');
  await processes.reap(() => monotonicMs() >= deadline);
}

function stopIfDue(): void {
  clearTimeout(timer);
  const dueAt = (instruction?.isTerminated === true ? instruction.killAt : instruction?.terminateAt) ?? null;
  if (instruction === null || dueAt === null) return;
  const waitMs = dueAt - monotonicMs();
  if (waitMs <= 0) void stop(instruction);
  else scheduleCheck(waitMs);
}

/**
 * Schedules a check of whether the supervised command must be stopped, after `waitMs` or at most one minute.
 * The check runs after pending stdin input has been read, because the CLI may have sent a later deadline.
 */
function scheduleCheck(waitMs: number): void {
  clearTimeout(timer);
  timer = setTimeout(() => setImmediate(stopIfDue), Math.min(waitMs, 60_000));
}

createInterface({ input: process.stdin })
  .on('line', (line) => {
    instruction = JSON.parse(line) as WatchdogCommand | null;
    scheduleCheck(0);
  })
  .on('close', () => {
    clearTimeout(timer);
    if (instruction !== null) void stop(instruction);
  });
