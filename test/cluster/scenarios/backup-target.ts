/** Prepares a backup target for the cluster under test, and creates backups. */
import { describeTarget, parseTarget } from '../../../core/backup/target-spec.js';
import { waitFor } from '../commands.js';
import type { Kubernetes } from '../kubernetes.js';
import type { Trial } from '../trial.js';

/** A backup target in the format of the Helm value `cluster.backup`. */
export interface TestBackupTarget {
  target: { persistentVolumeClaim: { claimName: string } } | { s3: Record<string, string> };
  credentials?: { secretName: string };
}

const backupMsMax = 600_000;
const secretName = 'backup-credentials';
const credentials = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];

/** Creates an empty backup target: a PVC that belongs to no Helm release, or a new prefix in the bucket. */
export async function createBackupTarget({ kubernetes, installation }: Trial): Promise<TestBackupTarget> {
  const name = `backups-${Date.now().toString(36)}`;
  const text = installation.disaster.target;
  if (text === '') {
    await apply(kubernetes, {
      ...{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name } },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } },
    });
    return { target: { persistentVolumeClaim: { claimName: name } } };
  }
  const spec = parseTarget(text);
  if (spec === null || !('s3' in spec))
    throw new Error(`${text} is not a bucket URL: expected s3://BUCKET/PREFIX`);
  const within = describeTarget({ s3: { ...spec.s3, bucket: 'b' } }).slice('s3://b'.length);
  const target = { ...spec.s3, prefix: `${within}/${name}`.replace(/^\//, '') };
  const s3 = Object.fromEntries(Object.entries(target).filter(([, value]) => value !== ''));
  const stringData = Object.fromEntries(credentials.map((key) => [key, process.env[key] ?? '']));
  if (Object.values(stringData).includes('')) return { target: { s3 } };
  await apply(kubernetes, { apiVersion: 'v1', kind: 'Secret', metadata: { name: secretName }, stringData });
  return { target: { s3 }, credentials: { secretName } };
}

/** Creates a KvorumBackup and waits for it to finish. Throws unless it succeeds. */
export async function backUp(kubernetes: Kubernetes, name: string, spec: object = {}): Promise<void> {
  await apply(kubernetes, {
    ...{ apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumBackup', metadata: { name } },
    spec: { cluster: kubernetes.release, ...spec },
  });
  const phase = await waitFor('the backup', backupMsMax, async () => {
    const { status } = await kubernetes.get<{ status?: { phase?: string; message?: string } }>(
      'kvorumbackup',
      name,
    );
    const summary = `${status?.phase ?? 'no status'}: ${status?.message ?? ''}`;
    if (['Completed', 'Partial', 'Failed'].includes(status?.phase ?? '')) return summary;
    throw new Error(summary);
  });
  if (!phase.startsWith('Completed')) throw new Error(`the backup is ${phase}`);
}

async function apply(kubernetes: Kubernetes, object: object): Promise<void> {
  await kubernetes.kubectl(['apply', '--filename=-'], { input: JSON.stringify(object) });
}
