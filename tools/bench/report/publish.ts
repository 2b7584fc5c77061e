/** Regenerates the measured sections of the documentation from saved results. */
import path from 'node:path';
import type { Report } from '../harness/scenario.js';
import { writeSection } from './document.js';
import { renderCharts } from './svg.js';
import { formatTables, type Table } from './table.js';

/** The content of a results file. */
export interface Results extends Report {
  scenario: string;
  /** Description of the host, with any warnings. */
  host: string;
}

/**
 * Writes the tables that have targets to the README of the benchmarks, and the other tables and the charts to
 * the benchmark page.
 *
 * @param root - The directory of the repository.
 */
export function publish({ scenario, host, summary, tables, charts }: Results, root: string): void {
  const write = (file: string, selected: Table[], svg: string | null) => {
    if (selected.every(({ rows }) => rows.length === 0)) return;
    const text = [host, summary ?? [], formatTables(selected)].flat().join('\n\n');
    writeSection(path.join(root, file), { name: scenario, text, svg });
  };
  const internal = tables.filter(({ rows }) => rows.some((row) => 'target' in row));
  const others = tables.filter((table) => !internal.includes(table));
  write('docs/reference/benchmarks.md', others, charts === undefined ? null : renderCharts(charts));
  write('tools/bench/README.md', internal, null);
}
