/** An older operator in another namespace downgrades the shared CRDs. */
import { crdRevision } from '../../../operator/kubernetes/custom-resource-definition.js';
import { pause, waitFor } from '../commands.js';
import { Kubernetes } from '../kubernetes.js';
import { Trial, type Row } from '../trial.js';
import { backUp, createBackupTarget } from './backup-target.js';
import { recordScenario } from './installation.js';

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
  const current = ['operator', 'view', 'admin'].map((role) => `kvorum:${namespace}:${release}:${role}`);
  const shared = [...current, `${namespace}-${release}-operator`];
  await kubernetes.kubectl(['delete', 'clusterrole,clusterrolebinding', ...shared, '--ignore-not-found']);
  await kubernetes.kubectl(['delete', 'namespace', namespace, '--ignore-not-found', `--wait=${wait}`], {
    timeoutMs,
  });
}

export function crdDowngrade(trial: Trial): Promise<void> {
  return recordScenario(
    trial,
    'CRD downgrade by an older operator',
    'authentication and backups unchanged',
    async (row) => {
      const [own, other] = [separateTrial(trial, 'current'), separateTrial(trial, 'older')];
      try {
        // An operator left by a previous scenario would restore the CRD that must stay outdated.
        await uninstall(trial);
        trial.resetLoad();
        const upgrade = await installUpgraded(own);
        const { image, chart } = trial.installation.earlier;
        const tiny = settings('cluster.workers=1', 'cluster.replicationFactor=1', 'cluster.partitions=1');
        await other.helmUpgrade(['--skip-crds', '--wait', ...settings(...small), ...tiny], image, chart);
        await verify(row, own, 'installed');
        await downgrade(other);
        await verify(row, own, 'restarted');
        await upgrade('rbac.clusterWide=false');
        await downgradeWithoutPermission(row, own, other);
        await upgrade();
        await expectSpec(own);
        await waitFor('Degraded=False', timeoutMs, async () =>
          (await own.kubernetes.condition('Degraded'))?.status === 'False' ? true : undefined,
        );
      } finally {
        await Promise.all([uninstall(own), uninstall(other)]);
      }
    },
  );
}

/**
 * Creates a cluster with the earlier release and its default security settings, then upgrades it.
 * Returns a function that repeats the last upgrade with additional values.
 */
async function installUpgraded(own: Trial): Promise<(...values: string[]) => Promise<void>> {
  const { kubernetes, installation } = own;
  const { earlier, image, chart } = installation;
  const target = await createBackupTarget(own);
  await own.helmUpgrade(
    ['--wait', '--force-conflicts', ...settings(...small)],
    earlier.image,
    earlier.chart,
    [],
  );
  await own.helmUpgrade(settings(...small), image, chart, []);
  await kubernetes.kubectl(['rollout', 'status', `deployment/${kubernetes.release}-operator`], { timeoutMs });
  await waitForCrd(kubernetes, 'current');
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

/** The operator can neither read nor restore the CRDs, restarts, and the object is written meanwhile. */
async function downgradeWithoutPermission(row: Row, own: Trial, other: Trial): Promise<void> {
  const { kubernetes, installation } = own;
  await downgrade(other);
  await waitForCrd(kubernetes, 'outdated');
  await restartOperator(kubernetes);
  await kubernetes.kubectl(['annotate', 'kvorumcluster', kubernetes.release, 'example.com/written=true']);
  await expectProtected(row, own, 'outdated');
  const events = await kubernetes.kubectl(['get', 'events', '--field-selector=reason=Suspended']);
  if (!events.includes('Suspended')) row.problems.push('there is no Suspended event');
  const crds = `--filename=${installation.chart}/crds`;
  await kubernetes.kubectl(['apply', '--server-side', '--force-conflicts', '--field-manager=helm', crds]);
  await expectProtected(row, own, 'restored');
  row.remarks.push(`after the write: ${(await kubernetes.condition('Degraded'))?.message ?? ''}`);
}

/** Restarts the older operator, and waits until it has replaced the CRD. */
async function downgrade({ kubernetes }: Trial): Promise<void> {
  const before = (await clusterCrd(kubernetes)).metadata.generation;
  await restartOperator(kubernetes);
  await waitFor('a change of the CRD', timeoutMs, async () =>
    (await clusterCrd(kubernetes)).metadata.generation > before ? true : undefined,
  );
}

async function restartOperator(kubernetes: Kubernetes): Promise<void> {
  for (const { metadata } of await kubernetes.pods('operator'))
    await kubernetes.kubectl(['delete', 'pod', metadata.name]);
  await kubernetes.kubectl(['rollout', 'status', `deployment/${kubernetes.release}-operator`], { timeoutMs });
}

function clusterCrd(kubernetes: Kubernetes) {
  return kubernetes.get<{ metadata: { generation: number } }>('crd', 'kvorumclusters.kvorum.dev');
}

async function waitForCrd(kubernetes: Kubernetes, state: 'current' | 'outdated'): Promise<void> {
  await waitFor(`CRD ${state}`, timeoutMs, async () =>
    crdRevision(await clusterCrd(kubernetes)) > 0 === (state === 'current') ? true : undefined,
  );
}

async function verify(row: Row, own: Trial, step: string): Promise<void> {
  await expectProtected(row, own, step);
  await waitForCrd(own.kubernetes, 'current');
  await expectSpec(own);
}

async function expectSpec({ kubernetes }: Trial): Promise<void> {
  const { spec } = await kubernetes.cluster();
  if (!('backup' in spec && 'clients' in spec))
    throw new Error(`the spec is pruned: ${JSON.stringify(spec)}`);
}

/** Checks that anonymous writes are rejected throughout a period, and that a backup succeeds. */
async function expectProtected(row: Row, own: Trial, step: string): Promise<void> {
  const statuses = new Set<number>();
  for (const end = performance.now() + observationMs; performance.now() < end;) {
    statuses.add(await anonymousPut(own));
    await pause(1_000);
  }
  const seen = [...statuses].join();
  if (seen !== '401') row.problems.push(`${step}: anonymous writes returned ${seen}`);
  await backUp(own.kubernetes, step);
  row.remarks.push(`${step}: anonymous writes returned ${seen}, and a backup succeeded`);
}

/** Returns the status of a write through the Service, which does not use the loopback bypass. */
async function anonymousPut(own: Trial): Promise<number> {
  const { kubernetes } = own;
  const { host } = await own.serviceTarget();
  const script = `fetch('http://${host}/v1/kv/a', { method: 'PUT', body: 'x' }).then((r) => console.log(r.status))`;
  const pod = `deployment/${kubernetes.release}-operator`;
  return Number.parseInt(await kubernetes.kubectl(['exec', pod, '--', 'node', '-e', script]));
}
