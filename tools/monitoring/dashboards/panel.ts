/**
 * Builds the JSON models of Grafana panels from the few properties that vary: title, description, queries and
 * unit. The models are typed with `@grafana/schema`, so that a misspelled option is a compile error.
 */
import * as grafana from '@grafana/schema';
import * as heatmap from '@grafana/schema/dist/esm/raw/composable/heatmap/panelcfg/x/HeatmapPanelCfg_types.gen';
import type * as stat from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen';
import type * as timeSeries from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';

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
export type Unit =
  's' | 'bytes' | 'Bps' | 'short' | 'ops' | 'reqps' | 'percentunit' | 'none' | 'dateTimeFromNow';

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
  width: number;
  height: number;
  /** The panel's JSON model, without its ID and position. */
  model: grafana.Panel;
}

interface StatInput extends PanelInput {
  steps: readonly ThresholdStep[];
  /** Maps values to display texts. */
  words?: Readonly<Record<string, string>>;
  /** Text to display if the query returns nothing. Defaults to "No data". */
  noValue?: string;
}

/** A query of the Prometheus data source, for which `@grafana/schema` has only the common fields. */
interface PrometheusQuery extends grafana.DataQuery {
  editorMode: 'code';
  expr: string;
  format: Query['format'];
  instant: boolean;
  range: boolean;
  legendFormat: string;
}

/** The green base threshold step. */
export const okThreshold: ThresholdStep = { value: null, color: 'green' };

/**
 * Returns a stat panel: one large value, colored by thresholds. It runs instant queries, because a range
 * query would keep displaying the last value of a process that no longer reports.
 */
export function statPanel({ steps, words, noValue, ...input }: StatInput): Panel {
  const options = Object.fromEntries(
    Object.entries(words ?? {}).map(([value, text], index) => [value, { text, index }]),
  );
  const queries = input.queries.map((query) => ({ ...query, instant: true }));
  return panel(
    'stat',
    { width: 4, height: 4, ...input, queries },
    {
      unit: input.unit,
      ...(noValue === undefined ? {} : { noValue }),
      mappings: words === undefined ? [] : [{ type: grafana.MappingType.ValueToText, options }],
      color: { mode: grafana.FieldColorModeId.Thresholds },
      thresholds: { mode: grafana.ThresholdsMode.Absolute, steps: [...steps] },
    },
    {
      colorMode: grafana.BigValueColorMode.Background,
      graphMode: grafana.BigValueGraphMode.None,
      justifyMode: grafana.BigValueJustifyMode.Auto,
      orientation: grafana.VizOrientation.Auto,
      textMode: grafana.BigValueTextMode.Auto,
      wideLayout: true,
      showPercentChange: false,
      percentChangeColorMode: grafana.PercentChangeColorMode.Standard,
      reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
    } satisfies stat.Options,
  );
}

/** Returns a time series panel. Set `stacked` if the series add up to a total. */
export function timeSeriesPanel(input: PanelInput & { stacked?: boolean; max?: number }): Panel {
  const stacked = input.stacked === true;
  return panel(
    'timeseries',
    { width: 12, height: 8, ...input },
    {
      unit: input.unit,
      min: 0,
      ...(input.max === undefined ? {} : { max: input.max }),
      color: { mode: grafana.FieldColorModeId.PaletteClassic },
      custom: {
        drawStyle: grafana.GraphDrawStyle.Line,
        lineWidth: 1,
        fillOpacity: stacked ? 40 : 10,
        showPoints: grafana.VisibilityMode.Never,
        spanNulls: false,
        stacking: { mode: stacked ? grafana.StackingMode.Normal : grafana.StackingMode.None, group: 'A' },
      } satisfies timeSeries.FieldConfig,
    },
    {
      legend: {
        displayMode: grafana.LegendDisplayMode.Table,
        placement: 'bottom',
        showLegend: true,
        calcs: ['lastNotNull', 'max'],
      },
      tooltip: { mode: grafana.TooltipDisplayMode.Multi, sort: grafana.SortOrder.Descending },
    } satisfies timeSeries.Options,
  );
}

/** Returns a heatmap panel, which shows a histogram's distribution over time. */
export function heatmapPanel(input: PanelInput): Panel {
  return panel(
    'heatmap',
    { width: 12, height: 8, ...input },
    {
      custom: { scaleDistribution: { type: grafana.ScaleDistribution.Linear } } satisfies heatmap.FieldConfig,
    },
    {
      calculate: false,
      cellGap: 1,
      color: {
        mode: heatmap.HeatmapColorMode.Scheme,
        scheme: 'Oranges',
        exponent: 0.5,
        fill: 'dark-orange',
        steps: 64,
        reverse: false,
      },
      exemplars: { color: 'rgba(255,0,255,0.7)' },
      filterValues: { le: 1e-9 },
      legend: { show: true },
      rowsFrame: { layout: grafana.HeatmapCellLayout.auto },
      showValue: grafana.VisibilityMode.Never,
      selectionMode: heatmap.HeatmapSelectionMode.X,
      tooltip: { mode: grafana.TooltipDisplayMode.Single, yHistogram: false, showColorScale: false },
      yAxis: { axisPlacement: grafana.AxisPlacement.Left, reverse: false, unit: input.unit },
    } satisfies heatmap.Options,
  );
}

function panel(
  type: string,
  { title, description, queries, width, height }: PanelInput & { width: number; height: number },
  defaults: grafana.FieldConfig,
  options: grafana.Panel['options'],
): Panel {
  const targets = queries.map((query, index) => target(query, index));
  const fieldConfig = { defaults, overrides: [] };
  return {
    width,
    height,
    model: { title, type, description, datasource: dataSource, targets, fieldConfig, options },
  };
}

function target({ expr, legend, instant = false, format = 'time_series' }: Query, index: number) {
  return {
    refId: String.fromCharCode('A'.charCodeAt(0) + index),
    datasource: dataSource,
    editorMode: 'code',
    expr,
    format,
    instant,
    range: !instant,
    legendFormat: legend ?? '__auto',
  } satisfies PrometheusQuery;
}
