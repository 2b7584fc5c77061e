/** Result rows, their evaluation against targets, and their rendering as Markdown tables. */
import type { Summary } from '../harness/statistics.js';

/** A table cell. Null is rendered as an empty cell. */
export type Cell = string | number | Summary | null;

/** Cells by column heading. */
export type Row = Record<string, Cell>;

export interface Table {
  title: string;
  rows: Row[];
  /** Text below the table. */
  note?: string;
}

export type Target = { atLeast: number } | { atMost: number };

/** Returns whether a value, or the median of a summary, meets the target. A missing value does not. */
export function meets(measured: number | Summary | null, target: Target): boolean {
  const value = typeof measured === 'number' ? measured : (measured?.median ?? NaN);
  return 'atLeast' in target ? value >= target.atLeast : value <= target.atMost;
}

/** Returns a row that compares a measurement with its target. */
export function check(metric: string, measured: number | Summary | null, target: Target): Row {
  return {
    metric,
    measured,
    target: formatTarget(target),
    result: meets(measured, target) ? 'met' : 'MISSED',
  };
}

export function hasMissedTarget(tables: readonly Table[]): boolean {
  return tables.some(({ rows }) => rows.some(({ result }) => result === 'MISSED'));
}

export function formatTarget(target: Target): string {
  return 'atLeast' in target ? `≥ ${formatCell(target.atLeast)}` : `≤ ${formatCell(target.atMost)}`;
}

/** Formats a cell. Numbers below 100 have three significant digits, and larger ones are rounded. */
export function formatCell(cell: Cell | undefined): string {
  if (typeof cell === 'number') return String(Math.abs(cell) < 100 ? +cell.toPrecision(3) : Math.round(cell));
  if (cell === null || typeof cell !== 'object') return cell ?? '';
  const range = cell.max > cell.min ? ` (${formatCell(cell.min)} to ${formatCell(cell.max)})` : '';
  return formatCell(cell.median) + range;
}

/** Formats a row as one line of a progress log. */
export function formatRow(row: Row): string {
  const cells = Object.entries(row).filter(([, cell]) => cell !== null);
  return cells.map(([heading, cell]) => `${heading}: ${formatCell(cell)}`).join(', ');
}

/** Renders the tables that have rows as Markdown, padded so that they are also readable in a terminal. */
export function formatTables(tables: readonly Table[]): string {
  return tables
    .filter(({ rows }) => rows.length > 0)
    .flatMap(({ title, rows, note }) => [`### ${title}`, formatRows(rows), note ?? []].flat())
    .join('\n\n');
}

function formatRows(rows: readonly Row[]): string {
  const columns = [...new Set(rows.flatMap((row) => Object.keys(row)))].map((heading) => {
    const cells = rows.map((row) => formatCell(row[heading]));
    const width = Math.max(3, heading.length, ...cells.map(({ length }) => length));
    const isText = rows.some((row) => typeof row[heading] === 'string');
    const rule = (isText ? '' : ':').padStart(width, '-');
    return [heading, rule, ...cells].map((cell) => (isText ? cell.padEnd(width) : cell.padStart(width)));
  });
  const line = (index: number) => `| ${columns.map((cells) => cells[index]).join(' | ')} |`;
  return Array.from({ length: rows.length + 2 }, (_, index) => line(index)).join('\n');
}
