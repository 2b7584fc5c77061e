/**
 * Scenarios: an application in another namespace, connected as documented, keeps running while its credentials
 * and the cluster are replaced. They also run the commands of the kubectl plugin.
 */
import { readRepositoryFile, sectionCommands } from '../../support/code-blocks.js';
import { pause, waitFor } from '../commands.js';
import { DefaultInstallation, stepTimeoutMs } from '../default-installation.js';
import type { Row, Trial } from '../trial.js';
import { createBackupTarget } from './backup-target.js';
import { removeCluster } from './disaster-recovery.js';

/** The counters of `application.mjs`. */
interface ApplicationStatus {
  succeeded: number;
  failed: number;
  lastError: string;
  issuer: string;
  caCount: number;
}

const guide = 'docs/how-to/connect-an-application.md';
/** Shorter than the kubelet's sync period, which `rotateCa` therefore shortens. */
const overlap = ['--set', 'cluster.clients.caOverlapSeconds=20'];
/** The lifetime of the projected token, plus more than the clock skew that workers tolerate. */
const tokenExpiryMs = 600_000 + 90_000;

export function connectApplication(trial: Trial): Promise<void> {
  return DefaultInstallation.use(trial, async (own) => {
    const { target, credentials } = await createBackupTarget(own.trial);
    const values = [...overlap, '--set-json', `cluster.backup=${JSON.stringify({ target, credentials })}`];
    const restore = ['--set-json', `cluster.restore=${JSON.stringify({ source: target, credentials })}`];
    if (!(await own.step('connect an application', () => followGuide(own, values)))) return;
    await own.step('application: token replaced', () => replaceToken(own));
    await own.step('application: CA rotated', (row) => rotateCa(own, row));
    await own.step('kubectl kvorum backup, restore', () => backUpAndRestore(own));
    await own.step('kubectl kvorum report', (row) => report(own, row));
    await own.step('application: reinstall with restore', (row) =>
      reinstall(own, [...values, ...restore], row),
    );
    await own.step('kubectl kvorum restart', () => restart(own));
  });
}

/** Waits until the token with which the application started has expired, which takes more than ten minutes. */
export function tokenExpiry(trial: Trial): Promise<void> {
  return DefaultInstallation.use(trial, async (own) => {
    await own.step('application: token expired', async () => {
      await followGuide(own, []);
      await withoutFailures(own, 'main', () => pause(tokenExpiryMs));
    });
  });
}

function inPod({ shop }: DefaultInstallation, script: string, input = ''): Promise<string> {
  return shop.kubectl(['exec', '--stdin', 'deployment/cart', '--', 'sh', '-ec', script], { input });
}

function expectEqual(subject: string, actual: string, expected: string): void {
  if (actual !== expected) throw new Error(`${subject} is '${actual}', expected '${expected}'`);
}

async function followGuide(own: DefaultInstallation, values: string[]): Promise<void> {
  await own.install(values);
  const output = await own.shell(own.localize(sectionCommands(guide, 'Apply the manifest').join('\n')));
  if (!output.trimEnd().endsWith('apples')) throw new Error(`unexpected output: ${output}`);
  await inPod(own, 'cat > /tmp/application.mjs', readRepositoryFile('test/cluster/application.mjs'));
  await startApplication(own, 'main');
}

async function startApplication(own: DefaultInstallation, name: string, environment = ''): Promise<void> {
  const command = `node /tmp/application.mjs /tmp/${name}.json "$PWD/dist/client/src/index.js"`;
  await inPod(
    own,
    `${environment} nohup ${command} > /tmp/${name}.log 2>&1 < /dev/null & echo $! > /tmp/${name}.pid`,
  );
  await waitFor('the application to start', stepTimeoutMs, () => statusOf(own, name));
  await progress(own, name);
}

async function statusOf(own: DefaultInstallation, name: string): Promise<ApplicationStatus> {
  return JSON.parse(await inPod(own, `cat /tmp/${name}.log /tmp/${name}.json`)) as ApplicationStatus;
}

/** Waits until the application has completed further requests. */
async function progress(own: DefaultInstallation, name: string): Promise<ApplicationStatus> {
  const { succeeded } = await statusOf(own, name);
  return waitFor('requests of the application', 90_000, async () => {
    const status = await statusOf(own, name);
    if (status.succeeded > succeeded + 2) return status;
    throw new Error(JSON.stringify(status));
  });
}

async function withoutFailures(
  own: DefaultInstallation,
  name: string,
  act: () => Promise<unknown>,
): Promise<void> {
  const before = await statusOf(own, name);
  await act();
  const { failed, lastError } = await progress(own, name);
  if (failed > before.failed) throw new Error(`${failed - before.failed} requests failed: ${lastError}`);
}

/** Starts an application with the token of another ServiceAccount, replaces it, and revokes the first. */
async function replaceToken(own: DefaultInstallation): Promise<void> {
  const token =
    await own.shell(`kubectl kvorum connect ${own.shop.namespace}/previous --prefix carts/ -o json |
      node -e 'const list = JSON.parse(fs.readFileSync(0)); list.items.pop(); console.log(JSON.stringify(list))' > previous.json
    kubectl apply -f previous.json >&2
    kubectl wait kvorumaccess --all --for=condition=Ready >&2
    kubectl -n ${own.shop.namespace} create token previous --audience kvorum`);
  await inPod(own, 'tee /tmp/previous > /tmp/token', token);
  await startApplication(own, 'second', 'KVORUM_TOKEN_FILE=/tmp/token');
  await withoutFailures(own, 'second', async () => {
    await inPod(own, 'ln -sf "$KVORUM_TOKEN_FILE" /tmp/token; sleep 2');
    await own.shell('kubectl delete -f previous.json');
    const read = 'KVORUM_TOKEN_FILE=/tmp/previous kvorum get carts/1 || [ $? = 4 ]';
    await waitFor('the revocation', 60_000, async () => ((await inPod(own, read)) === '' ? true : undefined));
  });
  await inPod(own, 'kill $(cat /tmp/second.pid)');
}

async function rotateCa(own: DefaultInstallation, row: Row): Promise<void> {
  const { issuer } = await statusOf(own, 'main');
  const states = new Set<string>();
  const isRotated = async () => {
    // Any change of a pod makes the kubelet refresh its volumes immediately.
    for (const kubernetes of [own.kubernetes, own.shop])
      await kubernetes.kubectl(['annotate', 'pods', '--all', '--overwrite', `refreshed=${Date.now()}`]);
    const status = await statusOf(own, 'main');
    states.add(`${status.issuer === issuer ? 'old' : 'new'} issuer, ${status.caCount} trusted`);
    return status.issuer !== issuer && status.caCount === 1 ? true : undefined;
  };
  await withoutFailures(own, 'main', async () => {
    await own.shell(sectionCommands('docs/how-to/tls.md', 'CA rotation')[0] ?? '');
    await waitFor('the rotation', stepTimeoutMs, isRotated, 2_000);
  });
  row.remarks.push([...states].join('; '));
}

async function backUpAndRestore(own: DefaultInstallation): Promise<void> {
  const value = await own.shell(`exec 3>&1 1>&2
    kubectl kvorum backup --wait
    kubectl kvorum delete carts/1
    kubectl kvorum restore absent/ && exit 9 || [ $? = 1 ]
    kubectl kvorum restore carts/1
    kubectl kvorum get carts/1 >&3`);
  expectEqual('the restored value', value, 'apples');
}

async function report(own: DefaultInstallation, row: Row): Promise<void> {
  const text = await own.shell('kubectl kvorum report');
  const secrets = await own.kubernetes.get<{ items: { data: Record<string, string> }[] }>('secrets');
  for (const [field, encoded] of secrets.items.flatMap(({ data }) => Object.entries(data)))
    if (text.includes(encoded) || text.includes(atob(encoded).trim()))
      row.problems.push(`it contains ${field}`);
  for (const expected of ['kv-worker-0/worker:', 'CARotationCompleted', 'phase: Completed'])
    if (!text.includes(expected)) row.problems.push(`it lacks '${expected}'`);
  row.remarks.push(`${text.length} bytes`);
}

async function reinstall(own: DefaultInstallation, values: string[], row: Row): Promise<void> {
  const { issuer } = await statusOf(own, 'main');
  await own.shell('kubectl kvorum backup --wait');
  await inPod(own, 'kvorum put carts/last written');
  await removeCluster(own.kubernetes);
  await own.install(values);
  expectEqual('the CA', (await progress(own, 'main')).issuer, issuer);
  expectEqual('the restored value', await inPod(own, 'kvorum get carts/1'), 'apples');
  // An uninstall does not guarantee a final restore point.
  const last = await inPod(own, 'kvorum get carts/last || [ $? = 1 ]');
  row.remarks.push(`the last write before the uninstall was ${last === '' ? 'lost' : 'restored'}`);
}

async function restart(own: DefaultInstallation): Promise<void> {
  const uids = async () => (await own.kubernetes.pods('worker')).map(({ metadata }) => metadata.uid);
  const before = await uids();
  await own.shell('kubectl kvorum restart --wait');
  expectEqual('the list of old pods', (await uids()).filter((uid) => before.includes(uid)).join(), '');
  await progress(own, 'main');
}
