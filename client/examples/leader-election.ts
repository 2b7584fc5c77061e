/** Leader election: one instance writes a report every second. If it dies, another takes over. */
import { hostname } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, transaction, withLock, type Lock, type Transaction } from '@kvorum/client';

const kv = connect();
const me = `${hostname()} ${process.pid}`;

// On SIGTERM, release the lock immediately so that another instance can take over.
const ending = new AbortController();
process.once('SIGTERM', () => ending.abort());

while (!ending.signal.aborted) {
  try {
    const options = { ttl: 5, waitMs: Infinity, holder: me, signal: ending.signal };
    await withLock(kv, '{reports}:leader', lead, options);
  } catch (error) {
    console.log('does not lead:', String(error));
    await pause(1_000);
  }
}

async function lead(lock: Lock): Promise<void> {
  console.log('leads');
  while (!lock.signal.aborted) {
    const number = await writeReport(lock);
    console.log(`report ${number}`);
    await pause(1_000, undefined, { signal: lock.signal });
  }
}

/**
 * Writes a report, guarded by the lock's fencing token, because a paused process may have lost the lock
 * without noticing. The transaction checks the token atomically. The shared hash tag only makes it faster.
 */
function writeReport({ token, signal }: Lock): Promise<number> {
  const write = async (t: Transaction<string>) => {
    const leader = await t.get('{reports}:leader');
    if (leader?.version !== token) throw new Error('another leads');
    const last = await t.get('{reports}:last');
    const number = Number(last?.value ?? 0) + 1;
    t.put('{reports}:last', String(number));
    return number;
  };
  return transaction(kv, write, { signal });
}
