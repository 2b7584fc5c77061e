/**
 * Chart of ratios as horizontal bars that start at 1. The scale is logarithmic, so a loss by a given factor is
 * as long as a win by the same factor.
 */
import { abbreviate, escapeXml } from './svg-text.js';

export interface RatioChart {
  kind: 'ratios';
  title: string;
  /** Names of the systems that are faster below and above a ratio of 1. */
  sides: [below: string, above: string];
  bars: { label: string; ratio: number }[];
}

const plot = { left: 360, top: 56, width: 450 };
const rowHeight = 24;
const colors = { below: '#e07b39', above: '#2f6fde' };

/** Returns the SVG elements of the chart and their total height, in pixels. */
export function drawRatioChart({ title, sides, bars }: RatioChart): { body: string; height: number } {
  const exponents = bars.map(({ ratio }) => Math.log2(ratio));
  const lowest = Math.floor(Math.min(-2, ...exponents));
  const highest = Math.ceil(Math.max(1, ...exponents));
  const x = (ratio: number) =>
    Math.round(plot.left + (plot.width * (Math.log2(ratio) - lowest)) / (highest - lowest));
  const bottom = plot.top + bars.length * rowHeight;
  const text = (className: string, left: number, y: number, content: string) =>
    `<text class="${className}" x="${left}" y="${y}">${escapeXml(content)}</text>`;
  const line = (className: string, left: number, from: number, to: number) =>
    `<line class="${className}" x1="${left}" y1="${from}" x2="${left}" y2="${to}"/>`;

  const grid = Array.from({ length: highest - lowest + 1 }, (_, index) => 2 ** (lowest + index)).map(
    (ratio) =>
      line('grid', x(ratio), plot.top, bottom) + text('middle', x(ratio), bottom + 16, abbreviate(ratio)),
  );
  const rows = bars.map(({ label, ratio }, index) => {
    const top = plot.top + index * rowHeight;
    const [left, right] = [Math.min(x(1), x(ratio)), Math.max(x(1), x(ratio))];
    const fill = ratio < 1 ? colors.below : colors.above;
    return [
      text('end', plot.left - 8, top + 16, label),
      `<rect x="${left}" y="${top + 5}" width="${Math.max(1, right - left)}" height="14" fill="${fill}"/>`,
      text('end', plot.left + plot.width + 42, top + 16, abbreviate(ratio)),
    ].join('');
  });
  const body = [
    text('title', 12, 20, title),
    text('end', x(1) - 8, plot.top - 10, `← ${sides[0]} is faster`),
    text('start', x(1) + 8, plot.top - 10, `${sides[1]} is faster →`),
    ...grid,
    ...rows,
    text('middle', plot.left + plot.width / 2, bottom + 36, 'Logarithmic scale'),
  ];
  return { body: body.join('\n'), height: bottom + 46 };
}
