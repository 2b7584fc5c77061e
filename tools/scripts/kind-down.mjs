// npm run kind:down: deletes the kind cluster created by kind:up, including all its data.
import { parseOptions } from './kind/arguments.mjs';
import { clusterExists } from './kind/cluster.mjs';
import { clusterName } from './kind/kubectl.mjs';
import { checkPrerequisites } from './kind/prerequisites.mjs';
import { main, step } from './kind/steps.mjs';

const usage = `Usage: npm run kind:down

Deletes the kind cluster KIND_CLUSTER_NAME (default: kvorum) and all its data.`;

await main(async () => {
  if (parseOptions(usage, {}) === null) return;
  const engine = await checkPrerequisites({});
  if (!(await clusterExists())) return console.log(`There is no kind cluster '${clusterName}' in ${engine}.`);
  await step(`Deleting the cluster '${clusterName}'`, 'kind', ['delete', 'cluster', '--name', clusterName]);
});
