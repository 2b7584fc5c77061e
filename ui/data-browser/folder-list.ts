/** Loads the displayed page of keys and folders, and tracks which keys have changed since it was opened. */
import { signal } from '@preact/signals';
import { listKeys } from '../../client/src/index.js';
import { canList, readablePatternsUnder, type Rule } from './permissions.js';
import { delimiter, type Route } from './route.js';
import { client, handleError } from './session.js';

/** A list entry: either a key with its version, or a common `prefix` shown as a folder. */
export interface Row {
  key?: string;
  prefix?: string;
  version?: string;
}

export interface Folder {
  prefix: string;
  after: string;
  rows: readonly Row[];
  /** Cursor for the next page, or undefined on the last page. */
  next: string | undefined;
  /** True if the user may not list this prefix, so `rows` contains only the readable keys and prefixes. */
  isPartial: boolean;
  /** Keys written since this page was first displayed. */
  changed: ReadonlySet<string>;
}

export const rowsMax = 100;
const pauseMs = 250;
/** Refresh delay as a multiple of the last load time, which limits loading to about 10% of the time. */
const pauseShare = 10;

export class FolderList {
  /** The loaded page, or null if none is available. */
  readonly folder = signal<Folder | null>(null);
  readonly failure = signal('');
  private abort = new AbortController();
  private timer = 0;
  private tookMs = 0;
  private shown: { place: Route; rules: readonly Rule[] } | null = null;

  async show(place: Route, rules: readonly Rule[]): Promise<void> {
    this.shown = { place, rules };
    clearTimeout(this.timer);
    this.timer = 0;
    this.abort.abort();
    this.abort = new AbortController();
    const { signal: ended } = this.abort;
    const { prefix, after } = place;
    const before = this.folder.peek();
    const isSame = before?.prefix === prefix && before.after === after;
    const startedAt = performance.now();
    try {
      const page = await this.read(place, rules, ended);
      const changed = isSame ? changesOf(before, page.rows) : new Set<string>();
      this.folder.value = { prefix, after, changed, ...page };
      this.failure.value = '';
    } catch (error) {
      if (ended.aborted) return;
      this.failure.value = handleError(error);
      // Do not keep showing the rows of a different page.
      if (!isSame) this.folder.value = null;
    }
    this.tookMs = performance.now() - startedAt;
  }

  /** Schedules a throttled reload. */
  refresh(): void {
    if (this.timer !== 0 || this.shown === null) return;
    this.timer = window.setTimeout(
      () => {
        this.timer = 0;
        if (this.shown !== null) void this.show(this.shown.place, this.shown.rules);
      },
      Math.max(pauseMs, this.tookMs * pauseShare),
    );
  }

  private async read(
    { prefix, after }: Route,
    rules: readonly Rule[],
    ended: AbortSignal,
  ): Promise<Pick<Folder, 'rows' | 'next' | 'isPartial'>> {
    if (!canList(rules, prefix)) {
      const rows = readablePatternsUnder(rules, prefix).map((one) =>
        one.endsWith('*') ? { prefix: one.slice(0, -1) } : { key: one },
      );
      return { rows, next: undefined, isPartial: true };
    }
    const rows: Row[] = [];
    // One extra row shows whether another page follows.
    const page = { after: after === '' ? undefined : after, pageSize: rowsMax + 1 };
    let last: string | undefined;
    for await (const { key, version } of listKeys(client(), { prefix, delimiter, ...page, signal: ended })) {
      if (rows.length === rowsMax) return { rows, next: last, isPartial: false };
      rows.push(version === undefined ? { prefix: key } : { key, version });
      last = key;
    }
    return { rows, next: undefined, isPartial: false };
  }
}

/** Returns the keys in `rows` that are new, have a new version, or were already marked as changed. */
function changesOf({ rows: before, changed }: Folder, rows: readonly Row[]): Set<string> {
  const known = new Map(before.map(({ key, prefix, version }) => [key ?? prefix, version]));
  const isNew = ({ key = '', version }: Row) => known.get(key) !== version;
  const fresh = rows.filter((row) => row.key !== undefined && (changed.has(row.key) || isNew(row)));
  return new Set(fresh.map(({ key = '' }) => key));
}
