/** Formats labels for SVG charts. */

/** Formats a number with three significant digits and a `k` or `M` suffix. */
export function abbreviate(value: number): string {
  if (value >= 1_000_000) return `${round(value / 1_000_000)}M`;
  if (value >= 1_000) return `${round(value / 1_000)}k`;
  return round(value);
}

function round(value: number): string {
  return String(Number(value.toPrecision(3)));
}

export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
