/**
 * Scenario: a cluster of release 0.2.0 with authentication, TLS, backups and non-default settings is upgraded,
 * rolled back and upgraded again under load, by the documented commands. The upgrade is then finalized.
 */
import { isDeepStrictEqual } from 'node:util';
import { generateToken, hashToken } from '../../../platform/access/static-token.js';
import { previousLoopbackField } from '../../support/previous-names.js';
import { helm, waitFor } from '../commands.js';
import type { Kubernetes } from '../kubernetes.js';
import { imageValues, type Trial } from '../trial.js';
import { backUp, createBackupTarget } from './backup-target.js';
import { generateRows } from './bulk-transfer.js';
import { recordScenario } from './installation.js';
import { rollOut } from './planned-changes.js';

const stepMsMax = 300_000;
/**
 * Lower than in other scenarios, because TLS, confirmed reads and backups need more CPU. At 300 requests per second,
 * a two-core host starves the workers, and the controller fails over healthy ones.
 */
const ratePerSecond = 75;
const prefix = 'before-upgrade/';
const rows = generateRows(prefix, 0, 200);
/** A static token that may only read the keys under `prefix`. */
const readerToken = generateToken();
const untaggedKeys = ['accounts/ada', 'accounts/bob', 'accounts/eve'];

/** The worker variables that follow from {@link earlierValues}. Both releases set them under these names. */
const workerVariables = {
  KVORUM_READS: 'confirmed',
  KVORUM_COPIES_MAX: '5',
  KVORUM_ALLOWED_ORIGINS: 'https://app.example',
};

/** Script that sends the request on its standard input, by default with the pod's token. */
const requestProgram = `
  import { readFileSync } from 'node:fs';
  import { json } from 'node:stream/consumers';
  const { url, token = readFileSync('/identity/token', 'utf8'), ...init } = await json(process.stdin);
  const response = await fetch(url, { ...init, headers: token === '' ? {} : { Authorization: 'Bearer ' + token } });
  process.stdout.write(JSON.stringify({ status: response.status, text: await response.text() }));`;

interface ApiRequest {
  method?: string;
  body?: string;
  /** The bearer token, or '' for none. Defaults to the token of the load generator's pod. */
  token?: string;
}

/** The state that the earlier release created. */
interface Baseline {
  spec: object;
  backupId: string;
}

export async function earlierRelease(trial: Trial): Promise<void> {
  const baseline = await installEarlierRelease(trial);
  const { image, earlier } = trial.installation;
  const { release, namespace } = trial.kubernetes;
  const upgrade = () => upgradeRelease(trial, ...imageValues(image));
  const rollBack = async () => {
    await helm(['rollback', release, '--namespace', namespace]);
  };
  const steps = [
    { name: 'upgrade', image, begin: upgrade },
    { name: 'rollback', image: earlier.image, begin: rollBack },
    { name: 'second upgrade', image, begin: upgrade },
  ];
  const title = 'earlier release: upgrade, rollback, upgrade, finalize';
  await trial.underLoad(title, { failsNothing: true, retries: 1, ratePerSecond }, async () => {
    const faultAt = performance.now();
    const problems: string[] = [];
    const remarks: string[] = [];
    for (const step of steps) {
      trial.log(`  ${step.name}`);
      const outcome = await rollOut(trial, step.image, step.begin);
      await waitUntilSecured(trial.kubernetes);
      const changes = await changedSettings(trial.kubernetes, baseline);
      problems.push(...[...outcome.problems, ...changes].map((text) => `${step.name}: ${text}`));
      remarks.push(...outcome.remarks.map((text) => `${step.name}: ${text}`));
      await expectAccessControl(trial);
      await expectRows(trial, rows);
    }
    await finalize(trial);
    return { faultAt, problems, remarks };
  });
  await recordScenario(trial, 'earlier release: restore its backup', 'all data', async () => {
    await restoreRows(trial, baseline.backupId);
    await backUp(trial.kubernetes, 'after-upgrade');
  });
}

/** Returns the Helm value `cluster`, with the names of release 0.2.0. */
async function earlierValues(trial: Trial): Promise<object> {
  const { target, credentials } = await createBackupTarget(trial);
  const tokenSha256 = hashToken(readerToken);
  return {
    reads: 'confirmed',
    replacementDelaySeconds: 90,
    rebalance: { maxConcurrentCopies: 5 },
    allowedOrigins: ['https://app.example'],
    clients: { auth: 'enforce', tls: 'required', names: ['kv.example'], [previousLoopbackField]: false },
    access: { reader: { subjects: [{ tokenSha256 }], rules: [{ keys: [`${prefix}*`], verbs: ['read'] }] } },
    backup: {
      target: 's3' in target ? target : { claim: { name: target.persistentVolumeClaim.claimName } },
      credentials,
      log: { every: '15s', keep: '3d' },
    },
  };
}

/** Replaces the cluster with one of the earlier release, writes the rows, and takes a backup. */
async function installEarlierRelease(trial: Trial): Promise<Baseline> {
  const { kubernetes, installation } = trial;
  const { release, namespace } = kubernetes;
  await helm(['uninstall', release, '--namespace', namespace, '--ignore-not-found']);
  await kubernetes.kubectl(['delete', 'namespace', namespace, '--ignore-not-found'], {
    timeoutMs: stepMsMax,
  });
  trial.resetLoad();
  const values = ['--set-json', `cluster=${JSON.stringify(await earlierValues(trial))}`];
  const { image, chart } = installation.earlier;
  await trial.helmUpgrade(['--wait', '--timeout', '3m', '--force-conflicts'], image, chart, values);
  await waitUntilSecured(kubernetes);
  // The load generator keeps this CA certificate, so the load fails if a later step replaces the CA.
  const load = await trial.loadOnSomeNode();
  await waitFor('the CA certificate', stepMsMax, async () => {
    await load.setProtocol(`${release}.${namespace}`);
    return true;
  });
  const lines = [...rows.map(([key, value]) => ({ key, value })), { end: true, rows: rows.length }];
  const body = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  await waitFor('an import', stepMsMax, () => send(trial, 200, 'import', { method: 'PUT', body }));
  await expectAccessControl(trial);
  await backUp(kubernetes, 'before-upgrade', { keepUntil: new Date(Date.now() + 86_400_000).toISOString() });
  const { status } = await kubernetes.get<{ status: { id: string } }>('kvorumbackup', 'before-upgrade');
  return { spec: (await kubernetes.cluster()).spec, backupId: status.id };
}

async function upgradeRelease({ kubernetes, installation }: Trial, ...options: string[]): Promise<void> {
  const { release, namespace } = kubernetes;
  await helm([
    'upgrade',
    release,
    installation.chart,
    '--namespace',
    namespace,
    '--reuse-values',
    ...options,
  ]);
}

async function waitUntilSecured(kubernetes: Kubernetes): Promise<void> {
  await kubernetes.waitUntilReplicated(stepMsMax);
  await waitFor('Secured=True', stepMsMax, async () => {
    const found = await kubernetes.condition('Secured');
    if (found?.status !== 'True') throw new Error(found?.message ?? 'no such condition');
    return true;
  });
}

/** Returns a message for each setting of the earlier release that the spec or a worker pod no longer has. */
async function changedSettings(kubernetes: Kubernetes, baseline: Baseline): Promise<string[]> {
  const { spec } = await kubernetes.cluster();
  const changes = differences('spec', { ...baseline.spec, image: spec.image }, spec);
  for (const pod of await kubernetes.pods('worker')) {
    const variables = (pod.spec.containers[0]?.env ?? []).map(({ name, value }) => [name, value]);
    changes.push(...differences(pod.metadata.name, workerVariables, Object.fromEntries(variables)));
  }
  return changes;
}

/** Compares the fields of `expected` with those of `actual`, which may have additional ones. */
function differences(path: string, expected: unknown, actual: unknown): string[] {
  if (typeof expected === 'object' && expected !== null && !Array.isArray(expected)) {
    const fields = (actual ?? {}) as Record<string, unknown>;
    return Object.entries(expected).flatMap(([name, value]) =>
      differences(`${path}.${name}`, value, fields[name]),
    );
  }
  if (isDeepStrictEqual(actual, expected)) return [];
  return [`${path} is ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`];
}

async function expectAccessControl(trial: Trial): Promise<void> {
  await send(trial, 401, `kv/${prefix}0`, { token: '' });
  await send(trial, 200, `kv/${prefix}0`, { token: readerToken });
  await send(trial, 403, `kv/${prefix}0`, { token: readerToken, method: 'PUT', body: 'x' });
}

async function expectRows(trial: Trial, expected: [key: string, value: string][]): Promise<void> {
  const listing = await send(trial, 200, `keys?prefix=${prefix}&values=true&limit=1000`);
  const { keys } = JSON.parse(listing) as { keys: { key: string; value: string }[] };
  if (!isDeepStrictEqual(new Map(keys.map(({ key, value }) => [key, value])), new Map(expected)))
    throw new Error(`${prefix} has ${keys.length} keys, which differ from the ${expected.length} expected`);
}

/** Checks that cross-partition transactions are rejected until the rollback window is ended. */
async function finalize(trial: Trial): Promise<void> {
  trial.log('  finalize');
  const body = JSON.stringify({ do: untaggedKeys.map((key) => ({ op: 'put', key, value: 'opened' })) });
  const transact = (status: number) => send(trial, status, 'txn', { method: 'POST', body });
  await transact(501);
  for (const key of untaggedKeys) await send(trial, 404, `kv/${key}`);
  const extraEnv = JSON.stringify([{ name: 'KVORUM_ROLLBACK_WINDOW', value: '1s' }]);
  await upgradeRelease(trial, '--set-json', `operator.extraEnv=${extraEnv}`);
  await waitFor('a cross-partition transaction', stepMsMax, () => transact(200), 2_000);
  for (const key of untaggedKeys) await send(trial, 200, `kv/${key}`);
}

/** Deletes the rows, and restores them from a backup. */
async function restoreRows(trial: Trial, backupID: string): Promise<void> {
  const { kubernetes } = trial;
  const name = 'before-upgrade';
  await send(trial, 200, `keys?prefix=${prefix}`, { method: 'DELETE' });
  await expectRows(trial, []);
  const spec = { cluster: kubernetes.release, prefix, backupID };
  const object = { apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumRestore', metadata: { name }, spec };
  await kubernetes.kubectl(['apply', '--filename=-'], { input: JSON.stringify(object) });
  const status = await waitFor('the restore', stepMsMax, async () => {
    const found = await kubernetes.get<{ status?: { phase?: string } }>('kvorumrestore', name);
    return ['Done', 'Failed'].includes(found.status?.phase ?? '') ? found.status : undefined;
  });
  if (status.phase !== 'Done') throw new Error(`the restore failed: ${JSON.stringify(status)}`);
  await expectRows(trial, rows);
}

/** Sends a request over TLS from the load generator's pod. Returns the body, or throws on any other status. */
async function send(
  trial: Trial,
  expectedStatus: number,
  path: string,
  request: ApiRequest = {},
): Promise<string> {
  const { kubernetes } = trial;
  const { podName } = await trial.loadOnSomeNode();
  const url = `https://${kubernetes.release}.${kubernetes.namespace}/v1/${path}`;
  const node = ['env', 'NODE_EXTRA_CA_CERTS=/identity/ca.crt', 'node', '--input-type=module'];
  const output = await kubernetes.kubectl(
    ['exec', '--stdin', podName, '--', ...node, '--eval', requestProgram],
    {
      input: JSON.stringify({ url, ...request }),
    },
  );
  const { status, text } = JSON.parse(output) as { status: number; text: string };
  if (status === expectedStatus) return text;
  throw new Error(
    `${request.method ?? 'GET'} ${path} returned ${status} instead of ${expectedStatus}: ${text}`,
  );
}
