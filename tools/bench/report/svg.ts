/** Dependency-free SVG renderer for a grid of charts. The image adapts to light and dark color schemes. */
import type { Point } from '../harness/statistics.js';
import { drawRatioChart, type RatioChart } from './ratio-chart.js';
import { abbreviate, escapeXml } from './svg-text.js';
import type { Row } from './table.js';

export interface BarSeries {
  name: string;
  /** One value per group. Null leaves a gap. */
  values: readonly (number | null)[];
}

export interface BarChart {
  kind: 'bars';
  title: string;
  groups: readonly string[];
  series: readonly BarSeries[];
}

export interface LineSeries {
  name: string;
  points: readonly Point[];
}

export interface LineChart {
  kind: 'lines';
  title: string;
  xTitle: string;
  xScale: 'linear' | 'log';
  series: readonly LineSeries[];
}

type GridChart = BarChart | LineChart;

export type Chart = GridChart | RatioChart;

/** Series palette. A series name has the same color in every chart of an image. */
const colors = [
  '#2f6fde',
  '#7fb0f5',
  '#e07b39',
  '#f0b98d',
  '#4f9d69',
  '#a06cc8',
  '#c94f5d',
  '#8c8c8c',
  '#c9b03a',
  '#3fb8c4',
];
const chartWidth = 430;
const chartHeight = 250;
const plot = { left: 58, top: 34, right: 12, bottom: 40 };
const plotWidth = chartWidth - plot.left - plot.right;
const plotHeight = chartHeight - plot.top - plot.bottom;
const legendHeight = 26;
const columns = 2;

/** Returns a chart with one line for each of the columns `ys` of `rows`, plotted against the column `x`. */
export function lineChart(
  title: string,
  rows: readonly Row[],
  { x, ys, xScale = 'linear' }: { x: string; ys: string[]; xScale?: LineChart['xScale'] },
): LineChart {
  const points = (y: string) => rows.map((row) => ({ x: Number(row[x]), y: Number(row[y]) }));
  return { kind: 'lines', title, xTitle: x, xScale, series: ys.map((y) => ({ name: y, points: points(y) })) };
}

/** Renders the charts as one SVG image. Ratio charts take the full width, above the grid of other charts. */
export function renderCharts(charts: readonly Chart[]): string {
  const parts = charts.filter((chart) => chart.kind === 'ratios').map(drawRatioChart);
  parts.push(drawChartGrid(charts.filter((chart) => chart.kind !== 'ratios')));
  const width = columns * chartWidth;
  let height = 0;
  const groups = parts.map((part) => {
    const top = height;
    height += part.height;
    return `<g transform="translate(0 ${top})">${part.body}</g>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}">`,
    `<style>${style}</style>`,
    ...groups,
    '</svg>',
    '',
  ].join('\n');
}

/** Draws the charts in a grid with a shared legend. */
function drawChartGrid(charts: readonly GridChart[]): { body: string; height: number } {
  const names = [...new Set(charts.flatMap(({ series }) => series.map(({ name }) => name)))];
  const colorByName = new Map(names.map((name, index) => [name, colors[index % colors.length] ?? '']));
  const rows = Math.ceil(charts.length / columns);
  const legendRows = Math.ceil(names.length / (columns * 2));
  const height = rows * chartHeight + legendRows * legendHeight + 8;
  const drawn = charts.map((chart, index) => {
    const [x, y] = [(index % columns) * chartWidth, Math.floor(index / columns) * chartHeight];
    return `<g transform="translate(${x} ${y})">${drawChart(chart, colorByName)}</g>`;
  });
  const legend = names.map((name, index) => {
    const x = plot.left + (index % (columns * 2)) * (chartWidth / 2);
    const y = rows * chartHeight + Math.floor(index / (columns * 2)) * legendHeight;
    const swatch = `<rect x="${x}" y="${y}" width="12" height="12" fill="${colorByName.get(name) ?? ''}"/>`;
    return `${swatch}<text x="${x + 18}" y="${y + 11}">${escapeXml(name)}</text>`;
  });
  return { body: [...drawn, ...legend].join('\n'), height };
}

const style = [
  'text{font:12px system-ui,sans-serif;fill:#24292f}.title{font-weight:600;font-size:13px}',
  '.grid{stroke:#d0d7de;stroke-width:1}.end{text-anchor:end}.middle{text-anchor:middle}',
  '@media(prefers-color-scheme:dark){text{fill:#d7dde3}.grid{stroke:#3d444d}}',
].join('');

function drawChart(chart: GridChart, colorByName: ReadonlyMap<string, string>): string {
  const values = chart.kind === 'bars' ? barValues(chart) : lineValues(chart);
  const top = axisMax(Math.max(0, ...values));
  const y = (value: number) => plot.top + plotHeight * (1 - value / top);
  const title = `<text class="title" x="${plot.left}" y="20">${escapeXml(chart.title)}</text>`;
  const body = chart.kind === 'bars' ? drawBars(chart, colorByName, y) : drawLines(chart, colorByName, y);
  return title + drawGrid(top, y) + body;
}

function barValues({ series }: BarChart): number[] {
  return series.flatMap(({ values }) => values.filter((value) => value !== null));
}

function lineValues({ series }: LineChart): number[] {
  return series.flatMap(({ points }) => points.map((point) => point.y));
}

function drawGrid(top: number, y: (value: number) => number): string {
  const lines = [0, 0.25, 0.5, 0.75, 1].map((fraction) => {
    const at = y(top * fraction).toFixed(1);
    const line = `<line class="grid" x1="${plot.left}" y1="${at}" x2="${chartWidth - plot.right}" y2="${at}"/>`;
    return `${line}<text class="end" x="${plot.left - 6}" y="${Number(at) + 4}">${abbreviate(top * fraction)}</text>`;
  });
  return lines.join('');
}

function drawBars(
  chart: BarChart,
  colorByName: ReadonlyMap<string, string>,
  y: (value: number) => number,
): string {
  const groupWidth = plotWidth / Math.max(1, chart.groups.length);
  const barWidth = (groupWidth * 0.8) / Math.max(1, chart.series.length);
  const bars = chart.series.flatMap(({ name, values }, position) =>
    values.map((value, group) => {
      if (value === null) return '';
      const x = plot.left + group * groupWidth + groupWidth * 0.1 + position * barWidth;
      const [at, bottom] = [y(value), y(0)];
      const box = `x="${x.toFixed(1)}" y="${at.toFixed(1)}" width="${(barWidth * 0.92).toFixed(1)}"`;
      const label = `<title>${escapeXml(name)}: ${abbreviate(value)}</title>`;
      return `<rect ${box} height="${(bottom - at).toFixed(1)}" fill="${colorByName.get(name) ?? ''}">${label}</rect>`;
    }),
  );
  const labels = chart.groups.map((group, index) => {
    const x = plot.left + (index + 0.5) * groupWidth;
    return `<text class="middle" x="${x.toFixed(1)}" y="${chartHeight - 18}">${escapeXml(group)}</text>`;
  });
  return [...bars, ...labels].join('');
}

function drawLines(
  chart: LineChart,
  colorByName: ReadonlyMap<string, string>,
  y: (value: number) => number,
): string {
  const position = (value: number) => (chart.xScale === 'log' ? Math.log10(Math.max(1, value)) : value);
  const all = chart.series.flatMap(({ points }) => points.map((point) => point.x));
  const [min, max] = [Math.min(...all), Math.max(...all)];
  const range = position(max) - position(min) || 1;
  const x = (value: number) => plot.left + (plotWidth * (position(value) - position(min))) / range;
  const curves = chart.series.map(({ name, points }) => {
    const color = colorByName.get(name) ?? '';
    const path = points.map((point) => `${x(point.x).toFixed(1)},${y(point.y).toFixed(1)}`).join(' ');
    const marked = points.length > 20 ? [] : points;
    const dots = marked.map(
      (point) =>
        `<circle cx="${x(point.x).toFixed(1)}" cy="${y(point.y).toFixed(1)}" r="3" fill="${color}"/>`,
    );
    return `<polyline points="${path}" fill="none" stroke="${color}" stroke-width="2"/>${dots.join('')}`;
  });
  const labels = [min, max].map((value, index) => {
    const anchor = index === 0 ? 'start' : 'end';
    return `<text text-anchor="${anchor}" x="${x(value).toFixed(1)}" y="${chartHeight - 22}">${abbreviate(value)}</text>`;
  });
  const middle = plot.left + plotWidth / 2;
  const xTitle = `<text class="middle" x="${middle}" y="${chartHeight - 22}">${escapeXml(chart.xTitle)}</text>`;
  return [...curves, ...labels, xTitle].join('');
}

/** Rounds `value` up to an axis maximum whose quarters are also round numbers. */
export function axisMax(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  const factor =
    [1, 1.2, 1.6, 2, 2.4, 3, 4, 5, 6, 8, 10].find((candidate) => candidate * power >= value) ?? 10;
  return factor * power;
}
