/** Components shared by the status page and the data browser: the navigation header and small widgets. */
import { render, type ComponentChildren, type ComponentType, type ButtonHTMLAttributes } from 'preact';

/** Renders `Page` into the `#page` element of the shared HTML document. */
export function mountPage(Page: ComponentType): void {
  const root = document.getElementById('page');
  if (root === null) throw new Error('cannot render the UI: the document has no #page element');
  root.replaceChildren();
  render(<Page />, root);
}

export interface NavigationBarProps {
  currentPage: 'cluster' | 'data';
  /** URL of the status page, or null if it is unknown. */
  cluster: string | null;
  data: string;
  children?: ComponentChildren;
}

export function NavigationBar({ currentPage, cluster, data, children }: NavigationBarProps) {
  return (
    <header class="top">
      <h1 class="name">Kvorum</h1>
      <nav class="pages" aria-label="Pages">
        {cluster === null ? null : (
          <a href={cluster} aria-current={currentPage === 'cluster' ? 'page' : undefined}>
            Cluster
          </a>
        )}
        <a href={data} aria-current={currentPage === 'data' ? 'page' : undefined}>
          Data
        </a>
      </nav>
      {children}
    </header>
  );
}

export interface LiveIndicatorProps {
  /**
   * State of the page's live update connection. `busy` means that changes are too frequent to stream, so the
   * page polls instead. `paused` means that the browser tab is hidden.
   */
  state: 'connecting' | 'live' | 'busy' | 'lost' | 'paused';
  children: string;
}

/** Indicates whether the displayed data is up to date. */
export function LiveIndicator({ state, children }: LiveIndicatorProps) {
  return (
    <p class="live" data-live={state}>
      {children}
    </p>
  );
}

/** A name and value pair in a `<dl class="facts">` list. */
export function DescriptionListItem({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** Decorative 16×16 icon at text size. Hidden from screen readers because adjacent text conveys the same. */
export function Icon({ path }: { path: string }) {
  return (
    <svg class="glyph" viewBox="0 0 16 16" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}

/** Shows an error message and announces it to screen readers. Renders nothing if `message` is empty. */
export function ErrorMessage({ message }: { message: string }) {
  if (message === '') return null;
  return (
    <p class="failure" role="alert">
      {message}
    </p>
  );
}

/** A button that does not submit its form. */
export function Button({ label, ...attributes }: ButtonHTMLAttributes & { label: string }) {
  return (
    <button type="button" {...attributes}>
      {label}
    </button>
  );
}
