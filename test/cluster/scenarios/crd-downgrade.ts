/** An administrator replaces the KvorumCluster CRD with an older one. */
import type { ApiObject } from '../../../operator/kubernetes/api/api-objects.js';
import { crdRevision } from '../../../operator/kubernetes/custom-resource-definition.js';
import { pause, waitFor } from '../commands.js';
import type { Kubernetes } from '../kubernetes.js';
import { settings, type Row, type Trial } from '../trial.js';
import { backUp, createBackupTarget } from './backup-target.js';
import { recordScenario } from './installation.js';

const crdName = 'kvorumclusters.kvorum.dev';
const timeoutMs = 300_000;
/** An unprotected cluster accepts anonymous requests well within this time. */
const observationMs = 20_000;
const small = ['cluster.workers=3', 'cluster.partitions=4', 'operator.replicas=1'];

export function crdDowngrade(trial: Trial): Promise<void> {
  return recordScenario(trial, 'CRD downgrade', 'authentication unchanged, backups resume', async (row) => {
    const upgrade = await install(trial);
    await downgrade(trial.kubernetes);
    await verify(row, trial, 'reapplied');
    await upgrade('rbac.clusterWide=false');
    await downgradeWithoutPermission(row, trial);
    await verify(row, trial, 'restored');
  });
}

/** Installs a cluster with authentication and backups. Returns a function that upgrades it with more values. */
async function install(trial: Trial): Promise<(...values: string[]) => Promise<void>> {
  const { kubernetes, installation } = trial;
  const { image, chart } = installation;
  const target = await createBackupTarget(trial);
  // Plaintext lets `anonymousPut` reach the authentication check.
  const secured = settings('cluster.clients.auth=enforce', 'cluster.clients.tls=optional');
  const backup = ['--set-json', `cluster.backup=${JSON.stringify(target)}`];
  const upgrade = (...values: string[]) =>
    trial.helmUpgrade([...settings(...small, ...values), ...backup], image, chart, secured);
  await upgrade();
  await kubernetes.waitUntilSettled(2 * timeoutMs);
  await waitFor('401', timeoutMs, async () => ((await anonymousPut(trial)) === 401 ? true : undefined));
  return upgrade;
}

/** The operator can neither read nor restore the CRD, and restarts while it is outdated. */
async function downgradeWithoutPermission(row: Row, trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  await kubernetes.kubectl(['rollout', 'status', `deployment/${kubernetes.release}-operator`], { timeoutMs });
  await downgrade(kubernetes);
  try {
    await restartOperator(kubernetes);
    await expectProtected(row, trial, 'outdated');
    const events = await kubernetes.kubectl(['get', 'events', '--field-selector=reason=Suspended']);
    if (!events.includes('Suspended')) row.problems.push('there is no Suspended event');
  } finally {
    await trial.applyCrds();
  }
}

/** Removes the schema revision, its markers and `spec.clients.auth` from the installed CRD. */
async function downgrade(kubernetes: Kubernetes): Promise<void> {
  const removed = [
    'title',
    'properties/status/properties/schema',
    'properties/spec/properties/clients/properties/auth',
  ];
  const patch = removed.map((path) => ({
    op: 'remove',
    path: `/spec/versions/0/schema/openAPIV3Schema/${path}`,
  }));
  await kubernetes.kubectl(['patch', 'crd', crdName, '--type=json', `--patch=${JSON.stringify(patch)}`]);
}

async function restartOperator(kubernetes: Kubernetes): Promise<void> {
  for (const { metadata } of await kubernetes.pods('operator'))
    await kubernetes.kubectl(['delete', 'pod', metadata.name]);
  await kubernetes.kubectl(['rollout', 'status', `deployment/${kubernetes.release}-operator`], { timeoutMs });
}

/** Checks that the cluster stays protected, that the CRD becomes current, and that backups still work. */
async function verify(row: Row, trial: Trial, step: string): Promise<void> {
  const { kubernetes } = trial;
  await expectProtected(row, trial, step);
  await waitFor('the current CRD', timeoutMs, async () =>
    crdRevision(await kubernetes.get<ApiObject>('crd', crdName)) > 0 ? true : undefined,
  );
  const spec = JSON.stringify((await kubernetes.cluster()).spec);
  if (!spec.includes('"auth":"enforce"')) row.problems.push(`${step}: the spec is pruned: ${spec}`);
  await backUp(kubernetes, step);
}

/** Checks that anonymous writes are rejected throughout a period. */
async function expectProtected(row: Row, trial: Trial, step: string): Promise<void> {
  const statuses = new Set<number>();
  for (const end = performance.now() + observationMs; performance.now() < end;) {
    statuses.add(await anonymousPut(trial));
    await pause(1_000);
  }
  const seen = [...statuses].join();
  if (seen !== '401') row.problems.push(`${step}: anonymous writes returned ${seen}`);
  row.remarks.push(`${step}: anonymous writes returned ${seen}`);
}

/** Returns the status of a write through the Service, which does not use the loopback bypass. */
async function anonymousPut(trial: Trial): Promise<number> {
  const { kubernetes } = trial;
  const { host } = await trial.serviceTarget();
  const script = `fetch('http://${host}/v1/kv/a', { method: 'PUT', body: 'x' }).then((r) => console.log(r.status))`;
  const pod = `deployment/${kubernetes.release}-operator`;
  return Number.parseInt(await kubernetes.kubectl(['exec', pod, '--', 'node', '-e', script]));
}
