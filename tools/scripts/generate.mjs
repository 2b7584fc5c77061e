// Generates all derived files: alerts, dashboards, CRDs, the Helm values schema, manifests and the reference
// pages.
//   npm run generate                updates the files
//   npm run generate -- --check     lists the files that are out of date
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { monitoringFiles } from '../../dist/tools/monitoring/generated-files.js';
import { cliReference } from './generate/cli-reference.mjs';
import { clientReference } from './generate/client-reference.mjs';
import { crdFiles } from './generate/crds.mjs';
import { customResourcesPage } from './generate/custom-resources-page.mjs';
import { helmValuesFiles } from './generate/helm-values.mjs';
import { helmValuesPage } from './generate/helm-values-page.mjs';
import { metricsReferenceFiles } from './generate/metrics-reference.mjs';
import { configurationReference, limitsReference, memoryReference } from './generate/settings-reference.mjs';
import { renderDefaultManifests } from './generate/default-manifests.mjs';

const root = path.resolve(import.meta.dirname, '../..');

const onlyCheck = process.argv.includes('--check');

function update(files) {
  for (const [name, text] of files) {
    const file = path.join(root, name);
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    if (onlyCheck) {
      console.error(`${name} is out of date: run npm run generate`);
      process.exitCode = 1;
    } else {
      mkdirSync(path.dirname(file), { recursive: true });
      writeFileSync(file, text);
      console.log(`wrote ${name}`);
    }
  }
}

const crds = crdFiles(root);
update([...monitoringFiles(), ...metricsReferenceFiles()]);
update([...crds, ...helmValuesFiles()]);
update([
  ['docs/reference/custom-resources.md', customResourcesPage([...crds.values()])],
  ['docs/reference/helm-values.md', helmValuesPage(root)],
  cliReference(root),
  clientReference(root),
  configurationReference(root),
  memoryReference(root),
  limitsReference(root, [...crds.values()]),
]);
// Helm reads the files that were generated above.
const manifests = renderDefaultManifests(root, [...crds.values()]);
if (manifests === undefined) console.log('skipped manifests/kvorum.yaml, because Helm is not installed');
else update([['manifests/kvorum.yaml', manifests]]);
