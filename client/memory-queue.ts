/** Queues of the store in memory: a job is held by its row, and has another version with each claim. */
import type { FetchInit } from './fetch.js';
import { answerOf, bytesOf, problem, shown } from './memory-answer.js';
import type { MemoryAnswer } from './memory-answer.js';
import type { MemoryTable } from './memory-table.js';

const numberDigits = 16;
const jobNumber = /^0\d{15}(?=\.|$)/;
const claimSecondsMax = 86_400;
const tag = /\{[^}]+\}/;
const none: MemoryAnswer = { status: 204 };

/** Returns a unique key for a new job that sorts behind the queue's other jobs, including imported ones. */
export function jobKey(table: MemoryTable, queue: string, version: string): string {
  const [epoch = 0, seq = 0] = version.split('-').map(Number);
  const numbers = table.keys(queue).map((key) => jobNumber.exec(key.slice(queue.length))?.[0]);
  const number = Math.max(seq, Number(numbers.findLast((found) => found !== undefined) ?? 0) + 1);
  const suffix = epoch.toString(36) + (number === seq ? '' : `-${seq.toString(36)}`);
  return `${queue}${String(number).padStart(numberDigits, '0')}.${suffix}`;
}

export function appendJob(
  table: MemoryTable,
  queue: string,
  { headers, body = '' }: FetchInit,
): MemoryAnswer {
  if (!tag.test(queue)) return problem(400, 'malformed-key', 'The name of a queue has a {tag}.');
  const version = table.nextVersion();
  const key = jobKey(table, queue, version);
  const contentType = headers['Content-Type'] ?? '';
  table.put(key, { value: bytesOf(body), contentType, version, endsAt: Infinity });
  return { ...answerOf({ key, version }, version), status: 201 };
}

/** Others get it after so many seconds. */
export function releaseJob(table: MemoryTable, key: string, seconds: number): MemoryAnswer {
  const row = table.get(key);
  if (row === undefined) return problem(412, 'precondition-failed', 'The job is not there any more.');
  const { heldUntil: _, ...free } = row;
  const version = table.nextVersion();
  const held = seconds > 0 ? { heldUntil: performance.now() + 1_000 * seconds } : {};
  table.put(key, { ...free, ...held, version });
  return answerOf({ key, version }, version);
}

export async function claimJob(
  table: MemoryTable,
  parameters: URLSearchParams,
  { signal }: FetchInit,
): Promise<MemoryAnswer> {
  const [prefix = '', ttl = '30', wait = '0'] = ['prefix', 'ttl', 'wait'].map(
    (name) => parameters.get(name) ?? undefined,
  );
  if (!tag.test(prefix)) return problem(400, 'malformed-query', 'The name of a queue has a {tag}.');
  const seconds = Number(ttl);
  if (!(seconds > 0 && seconds <= claimSecondsMax)) {
    return problem(400, 'malformed-query', `ttl is a number of seconds up to ${claimSecondsMax}.`);
  }
  const begunAt = performance.now();
  for (;;) {
    const now = performance.now();
    const key = table.keys(prefix).find((job) => table.get(job)?.heldUntil === undefined);
    const row = key === undefined || signal.aborted ? undefined : table.get(key);
    if (key !== undefined && row !== undefined) {
      const version = table.nextVersion();
      const claimed = { ...row, version, heldUntil: now + 1_000 * seconds };
      table.put(key, claimed);
      const answer = answerOf({ key, ...shown(claimed), heldFor: seconds }, version);
      const waited = String((now - begunAt) / 1_000);
      return { ...answer, headers: { ...answer.headers, 'kvorum-waited': waited } };
    }
    const leftMs = begunAt + 1_000 * Number(wait) - now;
    if (leftMs <= 0 || signal.aborted) return none;
    await table.changed(leftMs, signal);
  }
}
