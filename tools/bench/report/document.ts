/**
 * Writes benchmark results into a Markdown document. Replaces the text between two markers, or appends a new
 * section if the markers are absent.
 *
 *   <!-- measured: NAME -->  …  <!-- end of NAME -->
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export interface Section {
  /** Name used in the markers and for the SVG file. */
  name: string;
  text: string;
  /** SVG source, or null if the section has no chart. */
  svg: string | null;
}

/**
 * Returns `document` with the section replaced or appended. Throws if its markers are unpaired or reversed.
 */
export function withSection(document: string, name: string, text: string): string {
  const [begin, end] = [`<!-- measured: ${name} -->`, `<!-- end of ${name} -->`];
  const from = document.indexOf(begin);
  const to = document.indexOf(end);
  if (from < 0 && to < 0) return withSection(`${document}${begin}\n${end}\n`, name, text);
  if (from < 0 || to < from) throw new Error(`invalid markers: expected ${begin} followed by ${end}`);
  return `${document.slice(0, from + begin.length)}\n\n${text.trim()}\n\n${document.slice(to)}`;
}

/** Writes a section to `file`. The chart is saved in a sibling directory named after the document. */
export function writeSection(file: string, { name, text, svg }: Section): void {
  const { dir, name: directory } = path.parse(file);
  const body = svg === null ? text : `![Chart of the results below](${directory}/${name}.svg)\n\n${text}`;
  const updated = withSection(existsSync(file) ? readFileSync(file, 'utf8') : '', name, body);
  mkdirSync(path.join(dir, svg === null ? '' : directory), { recursive: true });
  if (svg !== null) writeFileSync(path.join(dir, directory, `${name}.svg`), svg);
  writeFileSync(file, updated);
}
