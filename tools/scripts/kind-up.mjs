// npm run kind:up: creates a local Kubernetes cluster with kind, builds and loads the image, and installs the
// chart. Rerunning it after a source change builds a new image and performs a rolling upgrade.
//
// Optional environment variables:
//   KIND_CLUSTER_NAME            cluster name; default kvorum
//   KIND_NODE_IMAGE              node image; defaults to kind's default
//   KIND_EXPERIMENTAL_PROVIDER   podman or nerdctl instead of docker; also read by kind
//   KVORUM_IMAGE_BUILD           command that builds and loads the image; receives NAME:TAG and DIRECTORY
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { imageTag } from './kind/image-tag.mjs';
import { tryCapture, clusterName, main, release, requirePrograms, step } from './kind/steps.mjs';

const root = path.resolve(import.meta.dirname, '../..');
const repository = 'kvorum';
const provider = process.env.KIND_EXPERIMENTAL_PROVIDER || 'docker';
const buildCommand = process.env.KVORUM_IMAGE_BUILD ?? '';

await main(async () => {
  process.chdir(root);
  requirePrograms({
    kind: 'https://kind.sigs.k8s.io',
    kubectl: 'https://kubernetes.io/docs/tasks/tools',
    helm: 'https://helm.sh',
    ...(buildCommand === '' ? { [provider]: 'or KVORUM_IMAGE_BUILD' } : {}),
  });
  await createCluster();
  const tag = imageTag(root);
  await buildImage(`${repository}:${tag}`);
  await installChart(tag);
  console.log(`
Kvorum is running in the kind cluster '${clusterName}'. Next steps:

  kubectl get kv
  kubectl port-forward svc/${release} 8080:80 &
  curl --retry 9 --retry-connrefused -X PUT --data-binary hello localhost:8080/v1/kv/greeting
  curl localhost:8080/v1/kv/greeting

npm run kind:down removes the cluster and all its data.`);
});

async function createCluster() {
  const clusters = (tryCapture('kind', ['get', 'clusters']) ?? '').split('\n');
  if (clusters.includes(clusterName)) {
    await step(`Using the cluster '${clusterName}'`, 'kind', ['export', 'kubeconfig', '--name', clusterName]);
  } else {
    const image = process.env.KIND_NODE_IMAGE ? ['--image', process.env.KIND_NODE_IMAGE] : [];
    const create = [
      'create',
      'cluster',
      '--name',
      clusterName,
      '--config',
      'manifests/kind.yaml',
      '--wait',
      '120s',
    ];
    await step(`Creating the cluster '${clusterName}' (a minute or two)`, 'kind', [...create, ...image]);
  }
  const wait = ['wait', 'node', '--all', '--for=condition=Ready', '--timeout=120s'];
  await step('Waiting for the nodes', 'kubectl', [...wait, ...context()]);
}

async function buildImage(image) {
  if (buildCommand !== '') {
    const line = `${buildCommand} "$1" "$2"`;
    await step(`Building and loading ${image}`, 'bash', ['-c', line, 'bash', image, root], {
      KIND_CLUSTER_NAME: clusterName,
    });
    return;
  }
  await step(`Building ${image} (the first build takes a few minutes)`, provider, [
    'build',
    '--tag',
    image,
    root,
  ]);
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-image-'));
  try {
    // Load from an archive, which works with every container provider.
    const archive = path.join(directory, 'image.tar');
    await step('Saving the image', provider, ['save', '--output', archive, image]);
    await step('Loading the image into the nodes', 'kind', [
      'load',
      'image-archive',
      archive,
      '--name',
      clusterName,
    ]);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function installChart(tag) {
  const values = [`image.repository=${repository}`, `image.tag=${tag}`, 'image.pullPolicy=IfNotPresent'];
  const install = [
    'upgrade',
    '--install',
    release,
    'charts/kvorum',
    ...values.flatMap((value) => ['--set', value]),
  ];
  const where = ['--namespace', 'default', '--kube-context', `kind-${clusterName}`];
  await step('Installing the chart', 'helm', [...install, ...where, '--wait', '--timeout', '5m']);
  const wait = ['wait', `kvorumcluster/${release}`, '--for=condition=FullyReplicated', '--timeout=300s'];
  await step('Waiting until the cluster is fully replicated', 'kubectl', [...wait, ...context()]);
}

function context() {
  return ['--context', `kind-${clusterName}`];
}
