/** Paginated list of the keys in a folder. Rows are links, so opening in a new tab and Back both work. */
import { useEffect, useRef } from 'preact/hooks';
import { Icon, Button, ErrorMessage } from '../components/layout.js';
import { currentRoute } from './router.js';
import { openNewKeyForm, keyList, filterByPrefix } from './app-state.js';
import { pageSize, type KeyPage, type KeyListRow } from './key-list.js';
import { EscapedKeyName } from './escaped-key-name.js';
import { formatRoute, buildBreadcrumbs, parentPrefix } from './route.js';
import { signedInIdentity, userAccessRules } from './session.js';
import { elideMiddle } from './format-value.js';

const debounceMs = 200;
/** Maximum displayed name length, about three lines in the list. */
const maxNameLength = 96;

export function KeyListView() {
  const { prefix } = currentRoute.value;
  const page = keyList.current.value;
  const isStale = page !== null && page.prefix !== prefix;
  return (
    <section class="card keys" aria-labelledby="keys-title">
      <div class="head">
        <h2 id="keys-title">Keys</h2>
        {mayCreate() ? <Button label="New key" onClick={openNewKeyForm} /> : null}
      </div>
      <Breadcrumbs prefix={prefix} />
      <PrefixField prefix={prefix} />
      <ErrorMessage message={keyList.failure.value} />
      {page === null ? null : (
        <div class={isStale ? 'stale' : ''} aria-busy={isStale}>
          <Rows page={page} />
          <Pagination page={page} />
        </div>
      )}
    </section>
  );
}

/**
 * Returns whether to offer creating a key, which requires read and write permission on at least some keys.
 * The form later checks the permissions for the key that the user enters.
 */
function mayCreate(): boolean {
  const all = userAccessRules.value.flatMap(({ verbs }) => verbs);
  return signedInIdentity.value !== null && all.includes('write') && all.includes('read');
}

function Breadcrumbs({ prefix }: { prefix: string }) {
  const crumbs = buildBreadcrumbs(prefix);
  return (
    <nav class="crumbs" aria-label="Breadcrumbs">
      {crumbs.map((crumb) => (
        <a
          key={crumb.prefix}
          href={formatRoute({ prefix: crumb.prefix })}
          aria-current={crumb.prefix === prefix ? 'location' : undefined}
        >
          <EscapedKeyName text={crumb.name} />
        </a>
      ))}
    </nav>
  );
}

/** Search field. Typing filters the list by prefix, and Enter opens that exact key. */
function PrefixField({ prefix }: { prefix: string }) {
  const field = useRef<HTMLInputElement>(null);
  const timer = useRef(0);
  useEffect(() => {
    const { current } = field;
    if (current !== null && document.activeElement !== current) current.value = prefix;
  }, [prefix]);
  const typed = () => {
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => filterByPrefix(field.current?.value ?? ''), debounceMs);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    clearTimeout(timer.current);
    const key = field.current?.value ?? '';
    location.hash = formatRoute(key === '' ? { prefix: '' } : { prefix: parentPrefix(key), key });
  };
  return (
    <form class="prefix" role="search" onSubmit={submit}>
      <label for="prefix">Prefix</label>
      <input
        id="prefix"
        ref={field}
        type="text"
        spellcheck={false}
        autocapitalize="off"
        autocorrect="off"
        autocomplete="off"
        placeholder="users/"
        defaultValue={prefix}
        onInput={typed}
        onKeyDown={(event) => {
          if (event.key !== 'ArrowDown') return;
          event.preventDefault();
          document.querySelector<HTMLElement>('.rows a[tabindex="0"]')?.focus();
        }}
        aria-keyshortcuts="/"
      />
    </form>
  );
}

function Rows({ page }: { page: KeyPage }) {
  const { rows, isPartial } = page;
  if (rows.length === 0 && isPartial)
    return <p class="quiet empty">You do not have permission to read keys with this prefix.</p>;
  if (rows.length === 0) return <p class="quiet empty">No keys match this prefix.</p>;
  // Make the list a single tab stop, so that reaching the value does not take 100 Tab presses.
  const stop = Math.max(0, rows.findIndex(isOpen));
  return (
    <ul class="rows" onKeyDown={moveFocus}>
      {rows.map((row, index) => (
        <li key={row.key ?? `${row.prefix} folder`}>
          <RowLink row={row} page={page} isTabStop={index === stop} />
        </li>
      ))}
    </ul>
  );
}

function isOpen({ key }: KeyListRow): boolean {
  return key !== undefined && key === currentRoute.value.key;
}

function RowLink({ row, page, isTabStop }: { row: KeyListRow; page: KeyPage; isTabStop: boolean }) {
  const { prefix, after, changed } = page;
  const folderLength = parentPrefix(prefix).length;
  const tabindex = isTabStop ? 0 : -1;
  if (row.key === undefined) {
    const { prefix: folder = '' } = row;
    return (
      <a class="row folder" href={formatRoute({ prefix: folder })} tabindex={tabindex}>
        <Icon path="M1.5 3h5l1.5 2h6.5v8h-13Z" />
        <span class="key">
          <EscapedKeyName text={elideMiddle(folder.slice(folderLength), maxNameLength)} />
        </span>
      </a>
    );
  }
  const { key, version } = row;
  const isChanged = changed.has(key);
  const name = key.length > folderLength ? key.slice(folderLength) : key;
  return (
    <a
      class="row"
      href={formatRoute({ prefix, after, key })}
      tabindex={tabindex}
      aria-current={isOpen(row) ? 'true' : undefined}
    >
      <Icon path="M4 2.5h8v11h-8ZM5.5 5v1h5V5ZM5.5 7.5v1h5v-1ZM5.5 10v1h3v-1Z" />
      <span class="key">
        <EscapedKeyName text={elideMiddle(name, maxNameLength)} />
      </span>
      {isChanged ? <span key={version} class="changed" title="Changed since this page was opened" /> : null}
    </a>
  );
}

/** Moves focus between rows with the arrow keys. */
function moveFocus(event: KeyboardEvent): void {
  const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
  if (step === 0) return;
  event.preventDefault();
  const list = event.currentTarget as HTMLElement;
  const links = [...list.querySelectorAll<HTMLElement>('a')];
  const at = links.findIndex((link) => link === document.activeElement);
  if (at + step < 0) document.getElementById('prefix')?.focus();
  else links[at + step]?.focus();
}

function Pagination({ page: { rows, prefix, after, next, isPartial } }: { page: KeyPage }) {
  return (
    <div class="more">
      <p class="note" role="status">
        {isPartial ? 'Showing only the keys and prefixes that you can read.' : countText(rows.length, next)}
      </p>
      {after === '' ? null : (
        <a href={formatRoute({ prefix })} onClick={toTop}>
          First page
        </a>
      )}
      {next === undefined ? null : (
        <a href={formatRoute({ prefix, after: next })} onClick={toTop}>
          Next {pageSize}
        </a>
      )}
    </div>
  );
}

/** Scrolls to the first row, because the pagination links are below the last one. */
function toTop(): void {
  window.scrollTo(0, 0);
}

function countText(count: number, next: string | undefined): string {
  if (next !== undefined) return `Showing ${count} entries`;
  return count === 0 ? '' : count === 1 ? '1 entry' : `${count} entries`;
}
