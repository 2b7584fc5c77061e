// Markdown helpers for the reference pages that are generated from JSON schemas.

export const code = (text) => `\`${text}\``;

/** Returns a Markdown table. */
export function table(head, rows) {
  const line = (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

/** Returns the type of a schema, or its values if it is an enumeration, and its numeric range. */
export function typeText(schema) {
  const values = schema.enum?.filter((value) => value !== null);
  if (values) return values.map(code).join(', ');
  if (schema.items) return schema.items.enum ? `list of ${typeText(schema.items)}` : 'list';
  if (typeof schema.additionalProperties === 'object') return 'map';
  const types = schema.anyOf?.map(({ type }) => type) ?? [schema.type].flat();
  const name = types.filter((type) => type !== 'null').join(' or ');
  if (schema.format === 'date-time') return 'timestamp';
  return schema.maximum === undefined ? name : `${name} (${schema.minimum} to ${schema.maximum})`;
}

/** Matches a YAML flow collection of any depth up to the end of its clause, or a name with a placeholder. */
const literal = /(?<=^| )[[{].*?[\]}](?=[.,]?$|[.,] [A-Z]| [a-z]+ )|<\w+>[\w-]*|'\*'|"[^"]*\*"/g;

/** Converts a plain text description to Markdown for a page in docs/reference. */
export function prose(text = '') {
  return text.replaceAll(literal, code).replaceAll(/\bdocs\/([\w/-]+\.md)/g, '[$&](../$1)');
}
