/** The queue commands: `enqueue`, `consume`, `queue`, `dead-letters` and `redrive`. */
import type { Command } from 'commander';
import * as client from '../../client/src/index.js';
import { raiseSignal } from '../../platform/signal-handlers.js';
import { runSubprocess } from '../subprocess.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { checkContentType, entryToJson, runInterruptibleWrite } from './keys.js';
import { formatTable, printNotice, writeData, writeJson, writeResult } from '../output.js';
import {
  createIntegerParser,
  parseDuration,
  sharedHelpTexts,
  createDurationOption,
  toSeconds,
  type CommandActionFactory,
} from './command-definition.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText, readValue } from '../value-input.js';

interface EnqueueOptions extends ConnectionOptions {
  contentType?: string;
  /** Time before the job can be claimed, in milliseconds. */
  delay?: number;
}

/** The options of `kvorum consume`. All times are in milliseconds. */
interface ConsumeOptions extends ConnectionOptions {
  ttl: number;
  maxAttempts?: number;
  retryAfter?: number;
  maxRetryAfter?: number;
  untilEmpty?: true;
}

const queueHelp = 'key prefix of the queue; must contain a {tag}, as in {jobs}/';

/** Registers the queue commands. */
export function addQueueCommands(program: Command, action: CommandActionFactory): void {
  const delayHelp = 'time before the job can be claimed, such as 10m (default: none)';
  const maxAttemptsHelp = 'attempts before a job is dead-lettered; 0 for no limit (default: 5)';
  const retryAfterHelp = 'delay before the first retry; doubles each time (default: 1s)';
  program
    .command('enqueue')
    .description('add a job to the end of a queue, and print its key')
    .argument('<QUEUE>', queueHelp)
    .argument('[VALUE]', sharedHelpTexts.value)
    .option('--content-type <TYPE>', sharedHelpTexts.contentType)
    .option('--delay <TIME>', delayHelp, parseDuration)
    .action(action('write', enqueue));
  program
    .command('consume')
    .description('run a command for each job of a queue, oldest first')
    .argument('<QUEUE>', queueHelp)
    .argument(
      '<COMMAND...>',
      'command to run, after --; receives the job on stdin, and KVORUM_KEY, KVORUM_VERSION and KVORUM_ATTEMPT',
    )
    .addOption(
      createDurationOption('--ttl <TIME>', 'time until a job is delivered again if this host dies', '30s'),
    )
    .option('--max-attempts <N>', maxAttemptsHelp, createIntegerParser(999_999))
    .option('--retry-after <TIME>', retryAfterHelp, parseDuration)
    .option('--max-retry-after <TIME>', 'maximum delay before a retry (default: 15m)', parseDuration)
    .option('--until-empty', 'exit when no jobs are left; the exit code is 1 if jobs failed')
    .action(action('write', consume));
  program
    .command('queue')
    .description('count the ready, delayed, claimed and dead jobs of a queue')
    .argument('<QUEUE>', queueHelp)
    .action(action('read', showStats));
  program
    .command('dead-letters')
    .description('list the keys of dead-lettered jobs; -o json adds their values')
    .argument('<QUEUE>', queueHelp)
    .action(action('read', listDeadLetters));
  program
    .command('redrive')
    .description('move dead-lettered jobs back to their queue')
    .argument('<QUEUE>', queueHelp)
    .argument('[KEY]', 'key of the job, as listed by `dead-letters` (default: all)')
    .action(action('write', redrive));
}

async function enqueue(
  queue: string,
  source: string | undefined,
  options: EnqueueOptions,
): Promise<CommandOutcome> {
  checkContentType(options.contentType);
  const validKey = validateArgumentText(queue);
  const { bytes, contentType } = await readValue(source);
  const store = createClient(options, options.contentType ?? contentType);
  const delay = toSeconds(options.delay);
  const result = await runInterruptibleWrite(() => client.enqueue(store, validKey, bytes, { delay }));
  await writeResult(options, result, `${result.key}\n`);
  return 'done';
}

/**
 * Runs `command` for each job in the queue, until the CLI receives a signal. The signal is forwarded to the
 * running command. With `--until-empty`, also returns when the queue is empty or the cluster is unreachable.
 */
async function consume(
  queue: string,
  command: readonly string[],
  options: ConsumeOptions,
): Promise<CommandOutcome> {
  const store = createClient(options);
  const stopping = new AbortController();
  let receivedSignal: NodeJS.Signals | undefined;
  let fatal: Error | undefined;
  let started = 0;
  /** Jobs whose latest attempt in this process has failed. */
  const failed = new Set<string>();
  /** Stops consuming, and puts the job back into the queue without counting the attempt. */
  const releaseAndStop = async (job: client.Job<Uint8Array>) => {
    stopping.abort();
    await client.release(store, job, { cancel: true });
  };
  const runJob = async (job: client.Job<Uint8Array>) => {
    const { key, value, version, attempt, signal, remainingMs } = job;
    const environment = { KVORUM_KEY: key, KVORUM_VERSION: version, KVORUM_ATTEMPT: String(attempt) };
    const lease = { signal, remainingMs, ttlMs: options.ttl };
    const running = runSubprocess(command, { environment, lease, input: value });
    const exit = await running.catch((error: unknown) => {
      if (!(error instanceof UsageError)) throw error;
      fatal = error;
    });
    if (exit === undefined) return releaseAndStop(job);
    started += 1;
    receivedSignal = exit.receivedSignal;
    if (receivedSignal !== undefined && exit.code !== 0) return releaseAndStop(job);
    if (receivedSignal !== undefined) stopping.abort();
    if (exit.code !== 0) throw new Error(`${command[0]} exited with code ${exit.code}`);
    failed.delete(key);
  };
  const onError = (error: unknown, job: client.FailedJob<Uint8Array> | undefined) => {
    const { message } = error as Error;
    if (job !== undefined) {
      if (options.untilEmpty === true) failed.add(job.key);
      const next = job.deadLettered ? '; moved to the dead-letter queue' : '';
      printNotice(`job ${job.key} failed in attempt ${job.attempt}: ${message}${next}`);
    } else if (options.untilEmpty === true) {
      fatal = started === 0 ? (error as Error) : partialProgressError(error as Error);
      stopping.abort();
    } else printNotice(message);
  };
  await client.consume(store, validateArgumentText(queue), runJob, {
    ttl: toSeconds(options.ttl),
    maxAttempts: options.maxAttempts,
    retryAfter: toSeconds(options.retryAfter),
    maxRetryAfter: toSeconds(options.maxRetryAfter),
    untilEmpty: options.untilEmpty,
    signal: stopping.signal,
    onError,
  });
  if (fatal !== undefined) throw fatal;
  if (receivedSignal !== undefined) raiseSignal(receivedSignal);
  if (failed.size === 0) return 'done';
  printNotice(`${failed.size} job(s) failed; list dead-lettered jobs with: kvorum dead-letters '${queue}'`);
  return 'no';
}

function partialProgressError(cause: Error): client.UnknownOutcomeError {
  const code = cause instanceof client.KvorumError ? cause.code : 'no-response';
  const message = `Some jobs were processed, and others may be left. ${cause.message}`;
  return new client.UnknownOutcomeError(message, { code, applied: 'unknown', cause });
}

async function showStats(queue: string, options: ConnectionOptions): Promise<CommandOutcome> {
  const stats = await client.queueStats(createClient(options), validateArgumentText(queue));
  const { ready, delayed, claimed, dead, oldestReadyAge } = stats;
  const table = formatTable([
    ['READY', 'DELAYED', 'CLAIMED', 'DEAD', 'OLDEST READY'],
    [ready, delayed, claimed, dead, ready === 0 ? '-' : `${oldestReadyAge.toFixed(1)}s`].map(String),
  ]);
  await writeResult(options, stats, table);
  return 'done';
}

async function listDeadLetters(queue: string, options: ConnectionOptions): Promise<CommandOutcome> {
  const store = createClient(options);
  for await (const { key, originalKey } of client.deadLetters(store, validateArgumentText(queue))) {
    if (options.output !== 'json') {
      await writeData(`${key}\n`);
      continue;
    }
    const entry = await store.get(key);
    if (entry !== undefined) await writeJson({ ...entryToJson(entry), originalKey });
  }
  return 'done';
}

async function redrive(
  queue: string,
  key: string | undefined,
  options: ConnectionOptions,
): Promise<CommandOutcome> {
  const only = key === undefined ? undefined : validateArgumentText(key);
  const result = await client.redrive(createClient(options), validateArgumentText(queue), { key: only });
  if (options.output === 'json') await writeJson(result);
  else printNotice(`moved ${result.redriven} job(s) back to ${queue}`);
  for (const skipped of result.skipped) printNotice(`cannot redrive ${skipped}: its original key is in use`);
  const isAbsent = key !== undefined && result.redriven === 0;
  return result.skipped.length > 0 || isAbsent ? 'no' : 'done';
}
