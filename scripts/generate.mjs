// Generates all derived files: alerts, dashboards, CRD revisions, manifests and the tables in
// docs/monitoring.md.
//   npm run generate                updates the files
//   npm run generate -- --check     lists the files that are out of date
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { monitoringFiles } from '../dist/monitoring/monitoring-files.js';
import { revisedDefinitions } from './generate/crd-revisions.mjs';
import { withMetricsTables } from './generate/metrics-tables.mjs';
import { plainManifests } from './generate/plain-manifests.mjs';

const root = path.resolve(import.meta.dirname, '..');
const page = 'docs/monitoring.md';

const files = monitoringFiles(withMetricsTables(readFileSync(path.join(root, page), 'utf8')));
const definitions = revisedDefinitions(root);
for (const [name, text] of definitions) files.set(name, text);
const manifests = plainManifests(root, [...definitions.values()]);
if (manifests === undefined) console.log('manifests/kvorum.yaml: left out, since there is no Helm here');
else files.set('manifests/kvorum.yaml', manifests);

const onlyCheck = process.argv.includes('--check');
for (const [name, text] of files) {
  const file = path.join(root, name);
  if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
  if (onlyCheck) {
    console.error(`${name} is not as it would be made now: run npm run generate`);
    process.exitCode = 1;
  } else {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
    console.log(`wrote ${name}`);
  }
}
