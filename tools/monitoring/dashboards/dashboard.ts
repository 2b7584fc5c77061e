/** Builds the JSON model of a Grafana dashboard from rows of panels, template variables and annotations. */
import * as grafana from '@grafana/schema';
import { dataSource, type Panel } from './panel.js';

const columns = 24;

export interface Row {
  title: string;
  panels: readonly Panel[];
}

export interface Variable {
  name: string;
  label: string;
  /** A variable query of the Prometheus data source, such as `label_values(series, label)`. */
  query: string;
}

export interface Annotation {
  name: string;
  expr: string;
  color: string;
  /** Title template. Labels are referenced in double braces. */
  title: string;
}

export interface DashboardInput {
  uid: string;
  title: string;
  description: string;
  variables: readonly Variable[];
  annotations: readonly Annotation[];
  rows: readonly Row[];
}

export interface Dashboard {
  /** The dashboard's UID, which is also its file name without `.json`. */
  uid: string;
  json: grafana.Dashboard;
}

/** An annotation query with the fields that the Prometheus data source adds to Grafana's schema. */
interface PrometheusAnnotation extends grafana.AnnotationQuery {
  expr: string;
  step: string;
  titleFormat: string;
  textFormat: string;
  useValueForTime: boolean;
}

export function dashboard({
  uid,
  title,
  description,
  variables,
  annotations,
  rows,
}: DashboardInput): Dashboard {
  const json: grafana.Dashboard = {
    uid,
    title,
    description,
    tags: ['kvorum'],
    schemaVersion: 39,
    version: 1,
    editable: true,
    graphTooltip: grafana.DashboardCursorSync.Crosshair,
    refresh: '10s',
    time: { from: 'now-15m', to: 'now' },
    timezone: 'browser',
    links: [
      {
        type: 'dashboards',
        title: 'Kvorum',
        icon: 'external link',
        tooltip: 'Kvorum dashboards',
        tags: ['kvorum'],
        asDropdown: false,
        includeVars: true,
        keepTime: true,
        targetBlank: false,
      },
    ],
    annotations: { list: annotations.map(annotation) },
    templating: { list: [dataSourceVariable, ...variables.map(variable)] },
    panels: placed(rows),
  };
  return { uid, json };
}

const dataSourceVariable: grafana.VariableModel = {
  name: 'datasource',
  label: 'Data source',
  type: 'datasource',
  query: 'prometheus',
  includeAll: false,
  multi: false,
  refresh: grafana.VariableRefresh.onDashboardLoad,
  regex: '',
};

function variable({ name, label, query }: Variable): grafana.VariableModel {
  return {
    name,
    label,
    type: 'query',
    datasource: dataSource,
    query: { query, refId: `variable-${name}` },
    includeAll: false,
    multi: false,
    // Refresh when the time range changes, because the label values can differ between ranges.
    refresh: grafana.VariableRefresh.onTimeRangeChanged,
    regex: '',
    sort: grafana.VariableSort.alphabeticalAsc,
  };
}

function annotation({ name, expr, color, title }: Annotation): PrometheusAnnotation {
  return {
    name,
    datasource: dataSource,
    enable: true,
    hide: false,
    iconColor: color,
    expr,
    step: '10s',
    titleFormat: title,
    textFormat: '',
    useValueForTime: false,
  };
}

/**
 * Lays out each row as a heading followed by its panels, from left to right, wrapping at the grid's width.
 */
function placed(rows: readonly Row[]): (grafana.Panel | grafana.RowPanel)[] {
  const result: (grafana.Panel | grafana.RowPanel)[] = [];
  let y = 0;
  for (const row of rows) {
    const gridPos = { x: 0, y, w: columns, h: 1 };
    result.push({
      id: result.length + 1,
      title: row.title,
      type: 'row',
      collapsed: false,
      gridPos,
      panels: [],
    });
    y += 1;
    let x = 0;
    let height = 0;
    for (const panel of row.panels) {
      if (x + panel.width > columns) {
        x = 0;
        y += height;
        height = 0;
      }
      const place = { x, y, w: panel.width, h: panel.height };
      result.push({ id: result.length + 1, gridPos: place, ...panel.model });
      x += panel.width;
      height = Math.max(height, panel.height);
    }
    y += height;
  }
  return result;
}
