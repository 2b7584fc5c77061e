/**
 * Checks that benchmark results are inserted into a document without changing its hand-written text.
 *
 * @level gate
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { withSection, writeSection } from '../../../tools/bench/report/document.js';
import { publish } from '../../../tools/bench/report/publish.js';
import { check } from '../../../tools/bench/report/table.js';

const document =
  'before\n<!-- measured: one -->\nold\n<!-- end of one -->\nafter\n<!-- measured: two --><!-- end of two -->\n';

it('inserting benchmark results replaces the text between the markers idempotently', () => {
  const once = withSection(document, 'one', 'new\n');
  expect(once).toBe(document.replace('\nold\n', '\n\nnew\n\n'));
  expect(withSection(once, 'one', 'new')).toBe(once);
  expect(withSection(once, 'two', 'x')).toContain('<!-- measured: two -->\n\nx\n\n<!-- end of two -->');
});

it('inserting benchmark results appends a section that has no markers yet', () => {
  const added = withSection(document, 'three', 'x');
  expect(added).toBe(`${document}<!-- measured: three -->\n\nx\n\n<!-- end of three -->\n`);
  expect(withSection(added, 'three', 'x')).toBe(added);
});

it('inserting benchmark results fails if a marker is missing or the markers are in the wrong order', () => {
  expect(() => withSection('<!-- end of one --> <!-- measured: one -->', 'one', 'x')).toThrow(
    'invalid markers',
  );
  expect(() => withSection('<!-- measured: one -->', 'one', 'x')).toThrow('invalid markers');
});

it('the benchmark chart is written next to the document', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-document-'));
  try {
    const file = path.join(directory, 'speed.md');
    writeSection(file, { name: 'one', text: 'table', svg: '<svg/>' });
    expect(readFileSync(file, 'utf8')).toContain('](speed/one.svg)\n\ntable');
    expect(readFileSync(path.join(directory, 'speed', 'one.svg'), 'utf8')).toBe('<svg/>');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

it('published results keep the targets out of the benchmark page, and host warnings on it', () => {
  const root = mkdtempSync(path.join(tmpdir(), 'kvorum-document-'));
  try {
    const tables = [
      { title: 'Rates', rows: [{ rate: 5 }] },
      { title: 'Targets', rows: [check('rate', 5, { atLeast: 6 })] },
    ];
    publish({ scenario: 'one', host: 'warning: busy', tables }, root);
    const page = readFileSync(path.join(root, 'docs/reference/benchmarks.md'), 'utf8');
    expect(page).toContain('warning: busy\n\n### Rates');
    expect(page).not.toContain('Targets');
    expect(readFileSync(path.join(root, 'tools/bench/README.md'), 'utf8')).toContain('MISSED');
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
});
