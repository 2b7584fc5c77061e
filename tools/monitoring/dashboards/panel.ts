/**
 * Builds the JSON models of Grafana panels from the few properties that vary: title, description, queries and
 * unit.
 */

/** The data source of every panel. It refers to the dashboard's `datasource` variable. */
export const dataSource = { type: 'prometheus', uid: '${datasource}' } as const;

export interface Query {
  expr: string;
  /** Legend template, with labels in double braces. Optional for a query with a single series. */
  legend?: string;
  /** Whether to run an instant query, which returns only the latest value. */
  instant?: boolean;
  format?: 'time_series' | 'heatmap' | 'table';
}

/** Grafana unit IDs. */
export type Unit = 's' | 'bytes' | 'Bps' | 'short' | 'ops' | 'percentunit' | 'none' | 'dateTimeFromNow';

export interface ThresholdStep {
  /** Lower bound of the threshold step; null for the base step. */
  value: number | null;
  color: 'green' | 'orange' | 'red' | 'blue' | 'text';
}

export interface PanelInput {
  title: string;
  /** Explains how to interpret the panel. */
  description: string;
  queries: readonly Query[];
  unit: Unit;
  /** Width in grid columns, out of 24. */
  width?: number;
  height?: number;
}

export interface Panel {
  title: string;
  type: string;
  width: number;
  height: number;
  /** The panel's JSON model, without its title, type and position. */
  body: Record<string, unknown>;
}

/** The green base threshold step. */
export const okThreshold: ThresholdStep = { value: null, color: 'green' };

/** Returns a stat panel: one large value, colored by thresholds. `words` maps values to display texts. */
export function statPanel(
  input: PanelInput & { steps: readonly ThresholdStep[]; words?: Readonly<Record<string, string>> },
): Panel {
  const options = Object.fromEntries(
    Object.entries(input.words ?? {}).map(([value, text], index) => [value, { text, index }]),
  );
  const mappings = input.words === undefined ? [] : [{ type: 'value', options }];
  return panel(
    'stat',
    { width: 4, height: 4, ...input },
    {
      fieldConfig: fields({
        unit: input.unit,
        mappings,
        color: { mode: 'thresholds' },
        thresholds: { mode: 'absolute', steps: input.steps },
      }),
      options: {
        colorMode: 'background',
        graphMode: 'none',
        justifyMode: 'auto',
        orientation: 'auto',
        textMode: 'auto',
        wideLayout: true,
        showPercentChange: false,
        percentChangeColorMode: 'standard',
        reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
      },
    },
  );
}

/** Returns a time series panel. Set `stacked` if the series add up to a total. */
export function timeSeriesPanel(input: PanelInput & { stacked?: boolean; max?: number }): Panel {
  const stacked = input.stacked === true;
  return panel(
    'timeseries',
    { width: 12, height: 8, ...input },
    {
      fieldConfig: fields({
        unit: input.unit,
        min: 0,
        ...(input.max === undefined ? {} : { max: input.max }),
        color: { mode: 'palette-classic' },
        custom: {
          drawStyle: 'line',
          lineWidth: 1,
          fillOpacity: stacked ? 40 : 10,
          showPoints: 'never',
          spanNulls: false,
          stacking: { mode: stacked ? 'normal' : 'none', group: 'A' },
        },
      }),
      options: {
        legend: {
          displayMode: 'table',
          placement: 'bottom',
          showLegend: true,
          calcs: ['lastNotNull', 'max'],
        },
        tooltip: { mode: 'multi', sort: 'desc' },
      },
    },
  );
}

/** Returns a heatmap panel, which shows a histogram's distribution over time. */
export function heatmapPanel(input: PanelInput): Panel {
  return panel(
    'heatmap',
    { width: 12, height: 8, ...input },
    {
      fieldConfig: fields({ custom: { scaleDistribution: { type: 'linear' } } }),
      options: {
        calculate: false,
        cellGap: 1,
        color: {
          mode: 'scheme',
          scheme: 'Oranges',
          exponent: 0.5,
          fill: 'dark-orange',
          steps: 64,
          reverse: false,
        },
        exemplars: { color: 'rgba(255,0,255,0.7)' },
        filterValues: { le: 1e-9 },
        legend: { show: true },
        rowsFrame: { layout: 'auto' },
        showValue: 'never',
        selectionMode: 'x',
        tooltip: { mode: 'single', yHistogram: false, showColorScale: false },
        yAxis: { axisPlacement: 'left', reverse: false, unit: input.unit },
      },
    },
  );
}

function fields(defaults: Record<string, unknown>): Record<string, unknown> {
  return { defaults, overrides: [] };
}

function panel(
  type: string,
  input: PanelInput & { width: number; height: number },
  rest: Record<string, unknown>,
): Panel {
  const { title, description, queries, width, height } = input;
  const targets = queries.map((query, index) => target(query, index));
  return { title, type, width, height, body: { description, datasource: dataSource, targets, ...rest } };
}

function target({ expr, legend, instant = false, format = 'time_series' }: Query, index: number): object {
  return {
    refId: String.fromCharCode('A'.charCodeAt(0) + index),
    datasource: dataSource,
    editorMode: 'code',
    expr,
    format,
    instant,
    range: !instant,
    legendFormat: legend ?? '__auto',
  };
}
