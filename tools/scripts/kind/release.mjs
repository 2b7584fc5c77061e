// Installs or upgrades the Helm release in the kind cluster, and waits until it is ready.
import { context, kubectl, listObjects, namespace, release } from './kubectl.mjs';
import { assessRelease, findCluster } from './pod-status.mjs';
import { step, waitFor } from './steps.mjs';

/**
 * Returns the Helm arguments that change only the image. Values from earlier commands are kept, and values
 * that the chart has gained since then get their defaults.
 *
 * @param cluster - The current KvorumCluster, if any. Its worker count is kept, because `kubectl scale` changes
 *   it without updating the Helm values.
 */
export function helmArguments({ repository, tag }, cluster) {
  const values = [
    `image.repository=${repository}`,
    `image.tag=${tag}`,
    'image.digest=',
    'image.pullPolicy=IfNotPresent',
  ];
  if (cluster !== undefined) values.push(`cluster.workers=${cluster.spec.workers}`);
  return [
    ...['upgrade', '--install', release, 'charts/kvorum', '--reset-then-reuse-values'],
    ...values.flatMap((value) => ['--set', value]),
    ...['--namespace', namespace, '--kube-context', context],
  ];
}

export async function installRelease(image) {
  const crd = await kubectl([
    'get',
    'crd',
    'kvorumclusters.kvorum.dev',
    '--ignore-not-found',
    '--output=name',
  ]);
  const cluster =
    crd === '' ? undefined : findCluster(await listObjects('kvorumclusters', namespace), release);
  const title = cluster === undefined ? 'Installing the chart' : 'Upgrading the release';
  await step(title, 'helm', helmArguments(image, cluster)).catch((error) => {
    if (!error.message.includes('conflict')) throw error;
    const remedy = `helm upgrade ${release} charts/kvorum --reuse-values --set NAME=VALUE`;
    throw new Error(
      `${error.message}A field was changed with kubectl. Give Helm the same value, then retry: ${remedy}`,
    );
  });
}

/**
 * Waits until the release is ready and fully replicated, and prints pod errors in the meantime.
 *
 * @param otherWarnings - Returns further warnings to print while waiting.
 * @returns The KvorumCluster and its pods, as `{ cluster, pods }`.
 */
export function waitForRelease(timeoutSeconds, otherWarnings = () => []) {
  return waitFor('Waiting until Kvorum is fully replicated', timeoutSeconds, async () => {
    const state = assessRelease(await listObjects('kvorumclusters,deployments,pods', namespace), release);
    return { ...state, warnings: [...(state.warnings ?? []), ...(await otherWarnings())] };
  });
}
