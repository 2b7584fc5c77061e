/**
 * Generates all files that are derived from this directory. Alerts and dashboards are written into the Helm
 * chart, and manifests/monitoring references them there.
 */
import { renderAlertReference } from './alert-reference.js';
import { alertGroups } from './alerts.js';
import { dashboards } from './dashboards.js';
import { formatCompactJson } from './format-json.js';
import { buildRulesFile, formatRulesYaml } from './rules-file.js';
import { localConfiguration } from './scrape.js';

const made = '# Generated from tools/monitoring by `npm run generate`. Do not edit.\n';

/** Returns the contents of the generated files, by path in the repository. */
export function monitoringFiles(): Map<string, string> {
  const rulesFile = '../../charts/kvorum/files/alerts.yaml';
  const local = localConfiguration({ port: 7_400, workers: 4, interval: '5s', rulesFile });
  const files = new Map([
    ['charts/kvorum/files/alerts.yaml', made + formatRulesYaml(buildRulesFile(alertGroups))],
    ['manifests/monitoring/local.yaml', `${localIntroduction}${made}${local}`],
    ['docs/reference/alerts.md', renderAlertReference(alertGroups)],
  ]);
  for (const { uid, json } of dashboards) {
    files.set(`charts/kvorum/dashboards/${uid}.json`, `${formatCompactJson(json)}\n`);
  }
  return files;
}

const localIntroduction = `# Prometheus configuration for a local cluster that was started with \`npm start\`:
#   prometheus --config.file manifests/monitoring/local.yaml --storage.tsdb.path /tmp/kvorum-prometheus
`;
