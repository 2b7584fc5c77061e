/** An administrator replaces the KvorumCluster CRD with an older one. */
import type { ApiObject } from '../../../operator/kubernetes/api/api-objects.js';
import { crdRevision } from '../../../operator/kubernetes/custom-resource-definition.js';
import { pause, waitFor } from '../commands.js';
import { Kubernetes } from '../kubernetes.js';
import { Trial, type Row } from '../trial.js';
import { backUp, createBackupTarget } from './backup-target.js';
import { recordScenario } from './installation.js';

const crdName = 'kvorumclusters.kvorum.dev';
const timeoutMs = 300_000;
/** An unprotected cluster accepts anonymous requests well within this time. */
const observationMs = 20_000;
const small = ['cluster.workers=3', 'cluster.partitions=4', 'operator.replicas=1'];

export const settings = (...values: string[]) => values.flatMap((value) => ['--set', value]);

/** Returns a trial for a separate installation, in a namespace whose name ends with `suffix`. */
export function separateTrial({ kubernetes, installation, log }: Trial, suffix: string): Trial {
  return new Trial(
    new Kubernetes(`${kubernetes.namespace}-${suffix}`, kubernetes.release),
    installation,
    log,
  );
}

export async function uninstall({ kubernetes }: Trial, { wait = true } = {}): Promise<void> {
  const { namespace, release } = kubernetes;
  const shared = ['operator', 'view', 'admin'].map((role) => `kvorum:${namespace}:${release}:${role}`);
  await kubernetes.kubectl(['delete', 'clusterrole,clusterrolebinding', ...shared, '--ignore-not-found']);
  await kubernetes.kubectl(['delete', 'namespace', namespace, '--ignore-not-found', `--wait=${wait}`], {
    timeoutMs,
  });
}

export function crdDowngrade(trial: Trial): Promise<void> {
  return recordScenario(trial, 'CRD downgrade', 'authentication unchanged, backups resume', async (row) => {
    const own = separateTrial(trial, 'crds');
    try {
      // An operator left by a previous scenario would restore the CRD that must stay outdated.
      await uninstall(trial);
      trial.resetLoad();
      const upgrade = await install(own);
      await downgrade(own.kubernetes);
      await verify(row, own, 'reapplied');
      await upgrade('rbac.clusterWide=false');
      await downgradeWithoutPermission(row, own);
      await verify(row, own, 'restored');
    } finally {
      await uninstall(own);
    }
  });
}

/** Installs a cluster with authentication and backups. Returns a function that upgrades it with more values. */
async function install(own: Trial): Promise<(...values: string[]) => Promise<void>> {
  const { kubernetes, installation } = own;
  const { image, chart } = installation;
  const target = await createBackupTarget(own);
  // Plaintext lets `anonymousPut` reach the authentication check.
  const secured = settings('cluster.clients.auth=enforce', 'cluster.clients.tls=optional');
  const backup = ['--set-json', `cluster.backup=${JSON.stringify(target)}`];
  const upgrade = (...values: string[]) =>
    own.helmUpgrade([...settings(...small, ...values), ...backup], image, chart, secured);
  await upgrade();
  await kubernetes.waitUntilSettled(2 * timeoutMs);
  await waitFor('401', timeoutMs, async () => ((await anonymousPut(own)) === 401 ? true : undefined));
  return upgrade;
}

/** The operator can neither read nor restore the CRD, and restarts while it is outdated. */
async function downgradeWithoutPermission(row: Row, own: Trial): Promise<void> {
  const { kubernetes, installation } = own;
  await kubernetes.kubectl(['rollout', 'status', `deployment/${kubernetes.release}-operator`], { timeoutMs });
  await downgrade(kubernetes);
  try {
    await restartOperator(kubernetes);
    await expectProtected(row, own, 'outdated');
    const events = await kubernetes.kubectl(['get', 'events', '--field-selector=reason=Suspended']);
    if (!events.includes('Suspended')) row.problems.push('there is no Suspended event');
  } finally {
    const crds = `--filename=${installation.chart}/crds`;
    await kubernetes.kubectl(['apply', '--server-side', '--force-conflicts', '--field-manager=helm', crds]);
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
async function verify(row: Row, own: Trial, step: string): Promise<void> {
  const { kubernetes } = own;
  await expectProtected(row, own, step);
  await waitFor('the current CRD', timeoutMs, async () =>
    crdRevision(await kubernetes.get<ApiObject>('crd', crdName)) > 0 ? true : undefined,
  );
  const spec = JSON.stringify((await kubernetes.cluster()).spec);
  if (!spec.includes('"auth":"enforce"')) row.problems.push(`${step}: the spec is pruned: ${spec}`);
  await backUp(kubernetes, step);
}

/** Checks that anonymous writes are rejected throughout a period. */
async function expectProtected(row: Row, own: Trial, step: string): Promise<void> {
  const statuses = new Set<number>();
  for (const end = performance.now() + observationMs; performance.now() < end;) {
    statuses.add(await anonymousPut(own));
    await pause(1_000);
  }
  const seen = [...statuses].join();
  if (seen !== '401') row.problems.push(`${step}: anonymous writes returned ${seen}`);
  row.remarks.push(`${step}: anonymous writes returned ${seen}`);
}

/** Returns the status of a write through the Service, which does not use the loopback bypass. */
async function anonymousPut(own: Trial): Promise<number> {
  const { kubernetes } = own;
  const { host } = await own.serviceTarget();
  const script = `fetch('http://${host}/v1/kv/a', { method: 'PUT', body: 'x' }).then((r) => console.log(r.status))`;
  const pod = `deployment/${kubernetes.release}-operator`;
  return Number.parseInt(await kubernetes.kubectl(['exec', pod, '--', 'node', '-e', script]));
}
