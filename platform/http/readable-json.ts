/**
 * Formats JSON so that it is easy to read in a terminal. A large object is printed with one property per
 * line, and a top-level array of objects with one element per line. The output ends with a newline.
 */
type Replace = (name: string, value: unknown) => unknown;

/** Objects up to this length are written on one line. */
const maxLineLength = 100;

/** Formats `value`. `replace` is a replacer function, as for `JSON.stringify`. */
export function formatReadableJson(value: object, replace: Replace = (_name, member) => member): string {
  const members = Object.entries(value).flatMap(([name, member]: [string, unknown]) => {
    const text = formatMember(name, member, replace);
    return text === undefined ? [] : [`${JSON.stringify(name)}:${text}`];
  });
  const line = `{${members.join(',')}}`;
  const isShort = line.length <= maxLineLength && !line.includes('\n');
  return isShort ? `${line}\n` : `{\n  ${members.join(',\n  ')}\n}\n`;
}

/** Formats one member. Returns undefined if it is to be omitted. */
function formatMember(name: string, member: unknown, replace: Replace): string | undefined {
  const isList = Array.isArray(member) && member.length > 0 && member.every((one) => one instanceof Object);
  if (!isList) return JSON.stringify(replace(name, member), replace);
  const items = member.map((one) => JSON.stringify(one, replace));
  return `[\n    ${items.join(',\n    ')}\n  ]`;
}
