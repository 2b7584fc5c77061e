/** A watch over server-sent events, as a browser's `EventSource` reads it. The client itself uses long polls. */
import type { Change } from '../../../client/src/index.js';
import { compareVersions } from '../../simulation/checkers/history.js';
import type { Actor } from './actor.js';
import { parseVersion } from './history.js';

/** The server sends a comment every 10 s. */
const silenceMsMax = 15_000;
const reconnectMs = 300;

interface EventData {
  key: string;
  version: string;
  value?: string;
  expired?: boolean;
}

/** Yields the initial state and the changes of a prefix. Reconnects with `Last-Event-ID` until the workload ends. */
export async function* streamChanges(actor: Actor, prefix: string): AsyncGenerator<Change<string>> {
  const target = `/v1/watch?prefix=${encodeURIComponent(prefix)}&values=true&initial=true`;
  const versions = new Map<string, string>();
  let lastId: string | undefined;
  while (!actor.signal.aborted) {
    // A resumed stream may repeat the changes that followed its last ID.
    const repeatable = new Map(versions);
    for await (const { id, event, data } of readEvents(actor, target, lastId)) {
      lastId = id ?? lastId;
      if (event === 'reset') {
        lastId = undefined;
        versions.clear();
        repeatable.clear();
      }
      if (event === 'reset' || event === 'synced') yield { type: event };
      if (event !== 'put' && event !== 'delete') continue;
      const { key, version, value = '', expired = false } = JSON.parse(data ?? '') as EventData;
      const known = repeatable.get(key);
      if (known !== undefined && compareVersions(parseVersion(version), parseVersion(known)) <= 0) continue;
      versions.set(key, version);
      yield event === 'put' ? { type: event, key, version, value } : { type: event, key, version, expired };
    }
    if (lastId === undefined && versions.size > 0) {
      versions.clear();
      yield { type: 'reset' };
    }
    await actor.sleep(reconnectMs);
  }
}

/** Yields the fields of each event of one connection, until it ends, fails or falls silent. */
async function* readEvents(
  actor: Actor,
  target: string,
  lastId: string | undefined,
): AsyncGenerator<Partial<Record<string, string>>> {
  const connection = new AbortController();
  const close = () => connection.abort();
  actor.signal.addEventListener('abort', close);
  let timer = setTimeout(close, silenceMsMax);
  try {
    const headers: Record<string, string> = lastId === undefined ? {} : { 'Last-Event-ID': lastId };
    const reply = await actor.fetch(target, headers, connection.signal);
    if (reply.status !== 200) return;
    let unparsed = '';
    for await (const chunk of (reply as unknown as { body: AsyncIterable<Uint8Array> }).body) {
      clearTimeout(timer);
      timer = setTimeout(close, silenceMsMax);
      const events = (unparsed + Buffer.from(chunk).toString('latin1')).split('\n\n');
      unparsed = events.pop() ?? '';
      for (const event of events)
        yield Object.fromEntries(
          [...event.matchAll(/^(\w+): (.*)$/gm)].map(([, name = '', text]) => [name, text]),
        );
    }
  } catch {
    // The caller reconnects.
  } finally {
    clearTimeout(timer);
    actor.signal.removeEventListener('abort', close);
    close();
  }
}
