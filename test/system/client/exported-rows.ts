/** Generates an export file whose keys have the prefix `rows/`. */
export function exportedRows(rows: number): string {
  const lines = Array.from({ length: rows }, (_, row) =>
    JSON.stringify({ key: `rows/${row}`, value: `${row}` }),
  );
  return [...lines, JSON.stringify({ end: true, rows }), ''].join('\n');
}
