/**
 * Encodes the data browser's route (the listed prefix and the selected key) in the URL fragment, so that deep
 * links, the Back button and reloading work.
 */

export interface Route {
  /** Prefix of the listed keys. */
  prefix: string;
  /** Pagination cursor: the list starts after this row. Empty for the first page. */
  after: string;
  /** The selected key, or null if there is none. */
  key: string | null;
}

export interface Breadcrumb {
  name: string;
  prefix: string;
}

export const delimiter = '/';

/** Parses a URL fragment into a route. */
export function parseRoute(hash: string): Route {
  const fields = new URLSearchParams(hash.replace(/^#/, ''));
  const key = fields.get('key');
  const known = key === null || key === '' ? null : key;
  const prefix = fields.get('in') ?? parentPrefix(known ?? '');
  return { prefix, after: fields.get('after') ?? '', key: known };
}

/** Formats a route as a URL fragment. */
export function formatRoute({ prefix, after = '', key = null }: Partial<Route> & { prefix: string }): string {
  const fields = new URLSearchParams();
  if (key !== null) fields.set('key', key);
  if (key === null || prefix !== parentPrefix(key)) fields.set('in', prefix);
  if (after !== '') fields.set('after', after);
  return `#${fields.toString()}`;
}

/** Returns `text` up to and including its last delimiter. */
export function parentPrefix(text: string): string {
  return text.slice(0, text.lastIndexOf(delimiter) + 1);
}

/** Returns the breadcrumbs from the root to the folder that contains `prefix`. */
export function buildBreadcrumbs(prefix: string): Breadcrumb[] {
  const crumbs: Breadcrumb[] = [{ name: 'All keys', prefix: '' }];
  for (let end = prefix.indexOf(delimiter); end >= 0; end = prefix.indexOf(delimiter, end + 1)) {
    const parent = prefix.slice(0, end + 1);
    crumbs.push({ name: parent.slice(crumbs.at(-1)?.prefix.length ?? 0), prefix: parent });
  }
  return crumbs;
}
