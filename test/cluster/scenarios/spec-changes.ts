/** Changes each mutable field of a KvorumCluster to a valid value, to unusable values, and back. */
import { createCa } from '../../../platform/tls/built-in-ca.js';
import { waitFor } from '../commands.js';
import { deployS3 } from '../s3-pod.js';
import { claimManifest, reportTargetMs, withSmallCluster, type SmallCluster } from '../small-cluster.js';
import { fixture, specChanges, type FieldValues, type Fixtures, type SpecChange } from '../spec-changes.js';
import type { Trial } from '../trial.js';

/** Replaces the spec with the installed one, modified by the shared valid values and by `changes`. */
type Change = (...changes: FieldValues[]) => Promise<void>;

export function changeEveryField(trial: Trial): Promise<void> {
  return withSmallCluster(trial, 'spec-changes', `cause ≤ ${reportTargetMs / 1_000} s`, async (cluster) => {
    const { kubernetes } = cluster;
    try {
      const rows = selectRows(specChanges(await install(cluster)), trial.installation.fields);
      const { spec } = await kubernetes.cluster();
      // Independent changes are applied together, so that they share one rollout.
      const shared = rows.filter(({ isExclusive }) => isExclusive !== true);
      const change: Change = (...changes) =>
        cluster.setSpec(spec, ...shared.map(({ valid }) => valid), ...changes);
      await change();
      await cluster.converge();
      for (const row of shared) await cluster.step(`${row.name}: valid`, () => checkEffect(cluster, row));
      for (const row of rows) await testWithoutRestart(cluster, row, change);
      await testBrokenWorkers(cluster, rows, change);
      await cluster.step('back to the installed spec', async () => {
        await cluster.setSpec(spec, { 'storage.whenScaled': 'Delete' });
        await cluster.converge();
        const drained = `pvc/data-${kubernetes.release}-worker-3`;
        await kubernetes.kubectl(['wait', '--for=delete', drained, '--timeout=60s']);
        await cluster.setSpec(spec);
        await cluster.converge();
      });
      await cluster.checkKeys();
    } finally {
      await kubernetes.kubectl(['delete', 'priorityclass', fixture, '--ignore-not-found']);
    }
  });
}

function selectRows(rows: SpecChange[], names: readonly string[]): SpecChange[] {
  const known = rows.map(({ name }) => name);
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) throw new Error(`unknown fields: ${unknown.join()}; available: ${known.join()}`);
  return rows.filter(({ name }) => names.length === 0 || names.includes(name));
}

/** Installs a cluster with some keys, and the objects that the table refers to. */
async function install(cluster: SmallCluster): Promise<Fixtures> {
  const { kubernetes, trial } = cluster;
  const { release } = kubernetes;
  await cluster.helmUpgrade(['cluster.workers=3']);
  const { endpoint, credentials } = await deployS3(trial);
  const { cert, key } = createCa('Fixture', Date.now());
  const object = (kind: string, fields: object, name = fixture) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name },
    ...fields,
  });
  await cluster.apply(
    claimManifest(fixture),
    object('ConfigMap', { data: { NOTE: 'fixture' } }),
    object('ServiceAccount', {}),
    object('Secret', { stringData: credentials }),
    object('Secret', { stringData: { 'tls.crt': cert, 'tls.key': key } }, `${fixture}-tls`),
    object('ResourceQuota', { spec: { hard: { 'limits.memory': '100Gi', 'requests.storage': '1Ti' } } }),
    object('PriorityClass', { apiVersion: 'scheduling.k8s.io/v1', value: 1 }),
  );
  // The chart grants access to a Secret only if the values name it.
  const secrets = [`${fixture}-tls`, 'no-casecretname', 'no-tlssecretname'];
  await kubernetes.kubectl([
    'create',
    'role',
    fixture,
    '--verb=get',
    '--resource=secrets',
    ...secrets.map((name) => `--resource-name=${name}`),
  ]);
  const account = `--serviceaccount=${kubernetes.namespace}:${release}-operator`;
  await kubernetes.kubectl(['create', 'rolebinding', fixture, `--role=${fixture}`, account]);
  await cluster.converge();
  await cluster.writeKeys();
  const claim = await kubernetes.get<{ spec: { storageClassName: string } }>(
    'pvc',
    `data-${release}-worker-0`,
  );
  return {
    release,
    image: trial.installation.nextImage,
    storageClass: claim.spec.storageClassName,
    s3Endpoint: endpoint,
  };
}

async function checkEffect({ kubernetes }: SmallCluster, { effect }: SpecChange): Promise<void> {
  if (effect === undefined) return;
  const [object, text] = effect;
  await waitFor(`${text} in ${object}`, 60_000, async () =>
    JSON.stringify(await kubernetes.get(object)).includes(text) ? true : undefined,
  );
}

/** Tests a row's exclusive valid values, and those of its unusable values that leave the workers running. */
async function testWithoutRestart(cluster: SmallCluster, row: SpecChange, change: Change): Promise<void> {
  const { name, valid, isExclusive = false, unusable = [] } = row;
  const revert = () => change().then(() => cluster.converge());
  if (isExclusive) {
    await cluster.step(`${name}: valid, and back`, async () => {
      await change(valid);
      await cluster.converge();
      await checkEffect(cluster, row);
      await revert();
    });
  }
  for (const { values, cause } of unusable.filter(({ breaksWorker }) => breaksWorker !== true)) {
    await cluster.step(`${name}: unusable ${Object.keys(values).join()}, and back`, async () => {
      const rejection = await change(isExclusive ? valid : {}, values).then(() => null, String);
      if (rejection === null) await cluster.expectCause(cause).finally(revert);
      // The error starts with the command, which contains the values.
      else if (!cause.test(rejection.slice(rejection.indexOf(': exit ')))) throw new Error(rejection);
    });
  }
}

/**
 * Tests the unusable values that take down a worker. Each change also reverts the previous one, so its cause
 * appears only if the operator replaces the broken pod. This saves one restart per value.
 */
async function testBrokenWorkers(cluster: SmallCluster, rows: SpecChange[], change: Change): Promise<void> {
  for (const { name, unusable = [] } of rows) {
    for (const { values, cause } of unusable.filter(({ breaksWorker }) => breaksWorker === true)) {
      await cluster.step(`${name}: unusable ${Object.keys(values).join()}`, async () => {
        await change(values);
        await cluster.expectCause(cause);
        const available = await cluster.kubernetes.condition('Available');
        if (available?.status !== 'True') throw new Error(available?.message);
      });
    }
  }
  await cluster.step('back to the valid values', async () => {
    await change();
    await cluster.converge();
    await cluster.checkKeys();
  });
}
