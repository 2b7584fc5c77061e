// npm run kind:up: creates a local Kubernetes cluster with kind, and installs Kvorum, Prometheus and Grafana.
// Rerunning it after a source change performs a rolling upgrade that keeps the data and the settings.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseOptions } from './kind/arguments.mjs';
import { ensureCluster } from './kind/cluster.mjs';
import { imageTag } from './kind/image-tag.mjs';
import { clusterName, release } from './kind/kubectl.mjs';
import { installMonitoring, monitoringWarnings, waitForMonitoring } from './kind/monitoring.mjs';
import { linkPlugin } from './kind/plugin.mjs';
import { checkPrerequisites } from './kind/prerequisites.mjs';
import { installRelease, waitForRelease } from './kind/release.mjs';
import { main, step } from './kind/steps.mjs';
import { versionOf } from './release/versions.mjs';

const root = path.resolve(import.meta.dirname, '../..');
/** Qualified, because Docker and Podman expand a short name differently. */
const repository = 'localhost/kvorum';

const usage = `Usage: npm run kind:up -- [options]

  --no-monitoring      Do not install Prometheus and Grafana
  --timeout SECONDS    Maximum time to wait for the pods (default: 600)

Environment variables:
  KIND_CLUSTER_NAME            Name of the kind cluster (default: kvorum)
  KIND_NODE_IMAGE              Node image (default: the one that kind selects)
  KIND_EXPERIMENTAL_PROVIDER   docker, podman or nerdctl (default: detected as kind does)`;

await main(async () => {
  const options = parseOptions(usage, { 'no-monitoring': false, timeout: 600 });
  if (options === null) return;
  // Without `--`, npm consumes --no-monitoring and passes it in this variable.
  const withMonitoring = !options['no-monitoring'] && process.env.npm_config_monitoring !== '';
  process.chdir(root);
  const engine = await checkPrerequisites({ kubectl: true, build: true });
  await ensureCluster(engine, withMonitoring);
  // The nodes download the monitoring images while the Kvorum image is built.
  if (withMonitoring) await installMonitoring(engine);
  const image = { repository, tag: imageTag(root) };
  // The second name is the chart's default image, which the manifests in the documentation use.
  await buildImage(engine, [`${repository}:${image.tag}`, `docker.io/library/kvorum:${versionOf(root)}`]);
  await installRelease(image);
  const { cluster } = await waitForRelease(options.timeout, withMonitoring ? monitoringWarnings : undefined);
  const monitoring = withMonitoring ? await waitForMonitoring(engine, options.timeout) : [];
  const lines = [
    `Kvorum is running in the kind cluster '${clusterName}' as the Helm release '${release}'.`,
    ...monitoring,
    `Write and read a key:
  kubectl port-forward statefulset/${cluster.metadata.name}-worker 8080:8081 &
  curl --retry 9 --retry-connrefused -X PUT --data-binary hello localhost:8080/v1/kv/greeting
  curl localhost:8080/v1/kv/greeting`,
    `Use the kubectl plugin:\n  ${[...linkPlugin(root), 'kubectl kvorum status'].join('\n  ')}`,
    'Kill a worker under load:\n  npm run kind:demo',
    'Delete the cluster and all its data:\n  npm run kind:down',
  ];
  console.log(`\n${lines.join('\n\n')}`);
});

async function buildImage(engine, names) {
  // A Docker builder that runs in a container keeps the image in its cache unless --load is given.
  const output = engine === 'docker' ? ['--load'] : [];
  const build = ['build', ...names.flatMap((name) => ['--tag', name]), ...output, '.'];
  await step(`Building ${names[0]} (the first build takes a few minutes)`, engine, build);
  using directory = mkdtempDisposableSync(path.join(tmpdir(), 'kvorum-image-'));
  // Unlike `kind load docker-image`, an archive works with every container engine.
  const archive = path.join(directory.path, 'image.tar');
  await step('Saving the image', engine, ['save', '--output', archive, ...names]);
  const load = ['load', 'image-archive', archive, '--name', clusterName];
  await step('Loading the image into the nodes', 'kind', load);
}
