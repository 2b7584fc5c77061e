// Generates the metrics tables in docs/monitoring.md from the metric declarations.
import { workerDeclarations } from '../../../dist/node/telemetry/metrics/worker-metrics.js';
import { controllerDeclarations } from '../../../dist/operator/metrics/controller-metrics.js';
import { processMetrics } from '../../../dist/platform/metrics/process-metrics.js';
import { streamMetrics } from '../../../dist/platform/stream/stream-metrics.js';

const shared = new Set([...Object.values(processMetrics), ...Object.values(streamMetrics)]);
const tables = {
  worker: workerDeclarations.filter((declaration) => !shared.has(declaration) && !declaration.perPartition),
  partition: workerDeclarations.filter(({ perPartition }) => perPartition),
  controller: controllerDeclarations.filter((declaration) => !shared.has(declaration)),
  both: [...shared],
};

/** Returns `document` with all metrics tables regenerated. */
export function withMetricsTables(document) {
  return Object.entries(tables).reduce(
    (text, [name, declarations]) => withTable(text, name, declarations),
    document,
  );
}

function withTable(document, name, declarations) {
  const begin = `<!-- metrics of ${name}: made by npm run generate -->\n`;
  const end = `<!-- end of metrics of ${name} -->\n`;
  const from = document.indexOf(begin);
  const to = document.indexOf(end);
  if (from < 0 || to < from) throw new Error(`docs/monitoring.md has no place for the metrics of ${name}`);
  const rows = declarations.map(
    (found) => `| \`${found.name}\` | ${found.type} | ${labels(found)} | ${cell(found.help)} |\n`,
  );
  const table = `\n| Metric | Type | Labels | Description |\n|---|---|---|---|\n${rows.join('')}\n`;
  return document.slice(0, from + begin.length) + table + document.slice(to);
}

function labels(declaration) {
  return Object.entries(declaration.labels)
    .map(([name, values]) => (values.length === 0 ? `\`${name}\`` : `\`${name}\`: ${values.join(', ')}`))
    .join('; ');
}

function cell(sentence) {
  return sentence.replaceAll('|', '\\|');
}
