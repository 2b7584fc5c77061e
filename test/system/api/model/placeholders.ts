/** Turns a generated request into one that can be sent. */
import type { Request, Row } from './messages.js';
import { deadLetterInfix } from './queue-operations.js';
import type { ReferenceStore } from './reference-store.js';

export interface SequenceContext {
  /** The prefix of all keys of the sequence. */
  prefix: string;
  store: ReferenceStore;
  /** A watch cursor from before the first step. */
  startCursor: string;
  lastExport: Row[];
}

/** Stands in for the version of a key that has none. */
const unusedVersion = '1-1';

/** Replaces `@` and every `<placeholder>`. A version refers to the key of the enclosing row or request. */
export function resolvePlaceholders(template: Request, context: SequenceContext): Request {
  const resolve = (value: unknown, key: string): unknown => {
    if (value === '<last export>') return context.lastExport;
    if (typeof value === 'string')
      return value
        .replaceAll('@', context.prefix)
        .replace(/<(.+?)>/g, (_, name: string) => valueOf(name, key, context));
    if (Array.isArray(value)) return value.map((item) => resolve(item, key));
    if (typeof value !== 'object' || value === null) return value;
    const own = 'key' in value ? String(resolve(value.key, '')) : key;
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, resolve(field, own)]));
  };
  const { trailer, ...rest } = template;
  const request = resolve(rest, String(resolve(template.query.key ?? '', ''))) as Request;
  if (trailer === undefined) return request;
  const rows = (request.rows?.length ?? 0) + ((trailer as unknown) === '<wrong>' ? 1 : 0);
  return { ...request, trailer: { end: true, rows } };
}

function valueOf(name: string, key: string, { prefix, store, startCursor }: SequenceContext): string {
  const queue = `${prefix}{t}q/`;
  const jobs = store.list(queue);
  const versions = store.changesOf(key).map(({ version }) => version.text);
  const values: Partial<Record<string, string | undefined>> = {
    'first job': jobs[0]?.[0],
    'claimed job': (jobs.find(([, { hold }]) => hold?.policy !== undefined) ?? jobs.at(-1))?.[0],
    'dead job': jobs.find(([job]) => job.includes(deadLetterInfix))?.[0],
    current: store.get(key)?.version.text,
    previous: versions.at(-2),
    latest: versions.at(-1),
    start: startCursor,
    past: '2020-01-01T00:00:00Z',
    future: new Date(Date.now() + 3_000_000).toISOString(),
  };
  return values[name] ?? (name.endsWith('job') ? `${queue}named` : unusedVersion);
}
