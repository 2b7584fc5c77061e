// npm run kind:down: deletes the kind cluster created by kind:up, including all its data.
import { clusterName, main, requirePrograms, step } from './kind/steps.mjs';

await main(async () => {
  requirePrograms({ kind: 'https://kind.sigs.k8s.io' });
  await step(`Removing the cluster '${clusterName}'`, 'kind', ['delete', 'cluster', '--name', clusterName]);
});
