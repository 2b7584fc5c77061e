/**
 * Scenario: runs the commands of the how-to guides for installation, TLS, monitoring, upgrades and scaling,
 * on a cluster with default settings. Only placeholders, such as the image and a node name, are replaced.
 */
import { X509Certificate } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { sectionCommands } from '../../support/code-blocks.js';
import { pause, run, waitFor } from '../commands.js';
import { isReady, Kubernetes } from '../kubernetes.js';
import { imageValues, type Trial } from '../trial.js';
import { recordScenario, waitForUninstall } from './installation.js';

const timeoutMs = 900_000;
/** The wait that the guide prescribes between the steps of a cluster key rotation. */
const secretPropagationMs = 120_000;

class GuideRunner {
  constructor(
    private readonly trial: Trial,
    readonly kubernetes: Kubernetes,
    /** A kubeconfig file whose default namespace is that of `kubernetes`. */
    private readonly kubeconfig: string,
  ) {}

  shell(script: string): Promise<string> {
    const environment = { KUBECONFIG: this.kubeconfig };
    return run('bash', ['-e', '-o', 'pipefail', '-c', script], { environment, timeoutMs });
  }

  /** Runs the commands of one section of a guide. `adapt` receives its code blocks and returns the script. */
  follow(guide: string, heading: string, adapt = (blocks: string[]) => blocks.join('\n')): Promise<string> {
    this.trial.log(`  ${guide}: ${heading}`);
    return this.shell(adapt(sectionCommands(`docs/how-to/${guide}.md`, heading)));
  }

  /** Throws unless exactly `count` workers are ready and run `image`. Does not wait. */
  async expectWorkers(count: number, image: string): Promise<void> {
    const pods = await this.kubernetes.pods('worker');
    const found = pods.filter((pod) => isReady(pod) && pod.spec.containers[0]?.image === image).length;
    if (found !== count) throw new Error(`${found} ready workers run ${image}, expected ${count}`);
  }

  /** Polls the output of a command until it passes `check`. */
  async waitForOutput(command: string, check: (output: string) => boolean): Promise<void> {
    await waitFor(
      command,
      timeoutMs,
      async () => (check(await this.shell(command)) ? true : undefined),
      2_000,
    );
  }
}

export function operationsGuides(trial: Trial): Promise<void> {
  return recordScenario(trial, 'operations guides', '', async () => {
    const kubernetes = new Kubernetes(trial.kubernetes.namespace, 'kv');
    const { namespace } = kubernetes;
    const { image, nextImage } = trial.installation;
    const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-guides-'));
    const kubeconfig = path.join(directory, 'kubeconfig');
    await writeFile(kubeconfig, await run('kubectl', ['config', 'view', '--flatten']), { mode: 0o600 });
    const guides = new GuideRunner(trial, kubernetes, kubeconfig);
    try {
      await guides.shell(`kubectl config set-context --current --namespace ${namespace}`);
      await installAndConfigure(guides, image);
      await rotateCertificateAndKey(guides);
      await upgradeAndRollBack(guides, image, nextImage);
      await maintainAndScale(guides, image);
      // The last block deletes the CRDs, which other releases share.
      await guides.follow('install-on-kubernetes', 'Uninstall', (blocks) => blocks.slice(0, -1).join('\n'));
      await waitForUninstall(kubernetes);
      await guides.waitForOutput('kubectl get pvc --output=name', (names) => names === '');
    } finally {
      await rm(directory, { recursive: true });
    }
  });
}

async function installAndConfigure(guides: GuideRunner, image: string): Promise<void> {
  // The first block builds and pushes the image.
  await guides.follow('install-on-kubernetes', 'Install with Helm', ([, ...blocks]) =>
    blocks.join('\n').replace('--set image.repository=registry.example/kvorum', imageValues(image).join(' ')),
  );
  await guides.expectWorkers(4, image);
  await guides.follow('install-on-kubernetes', 'Check the status');
  await guides.follow('install-on-kubernetes', 'Change settings');
  await guides.waitForOutput(
    'kubectl get pods -l app.kubernetes.io/component=worker -o jsonpath={..limits.memory}',
    (limits) => /^(2Gi ?){4,}$/.test(limits),
  );
  await guides.kubernetes.waitUntilSettled(timeoutMs);
  await guides.follow('monitoring', 'With the Prometheus Operator');
  await guides.waitForOutput('kubectl get configmaps -l grafana_dashboard -o name', (names) => names !== '');
}

async function rotateCertificateAndKey(guides: GuideRunner): Promise<void> {
  await guides.follow('tls', 'Certificates on Kubernetes');
  await guides.waitForOutput(
    `kubectl get secret kv-tls -o jsonpath='{.data.tls\\.crt}' | base64 -d`,
    (pem) => new X509Certificate(pem).checkHost('kv.example') !== undefined,
  );
  const readKeys = () =>
    guides.shell(`kubectl get secret kv-cluster-key -o jsonpath='{.data.keys}' | base64 -d`);
  const oldKey = (await readKeys()).trim();
  await guides.follow('tls', 'On Kubernetes', ([addNewKey = '']) => addNewKey);
  await pause(secretPropagationMs);
  await guides.follow('tls', 'On Kubernetes', ([, removeOldKey = '']) => removeOldKey);
  // The upgrade that follows shows that restarted workers can connect with the new key alone.
  if ((await readKeys()).includes(oldKey)) throw new Error('the old cluster key was not removed');
}

/** Also checks that the documented `kubectl wait` returns only when the rollout is complete. */
async function upgradeAndRollBack(guides: GuideRunner, image: string, nextImage: string): Promise<void> {
  await guides.follow('upgrade-and-rollback', 'Rolling upgrade', (blocks) =>
    blocks.join('\n').replace(/--set image\.tag=\S+/, imageValues(nextImage).join(' ')),
  );
  await guides.expectWorkers(4, nextImage);
  await guides.follow('upgrade-and-rollback', 'Rollback');
  await guides.expectWorkers(4, image);
}

async function maintainAndScale(guides: GuideRunner, image: string): Promise<void> {
  const { kubernetes } = guides;
  await guides.follow('scaling', 'Restart a worker');
  await kubernetes.waitUntilSettled(timeoutMs);
  await guides.follow('scaling', 'Add or remove workers');
  await guides.expectWorkers(6, image);
  await guides.follow('scaling', 'Change the replication factor');
  await kubernetes.waitUntilSettled(timeoutMs);
  await guides.shell('helm test kv');
  await guides.follow('scaling', 'Expand volumes');
  // The guide documents both outcomes, which depend on the StorageClass.
  await guides.waitForOutput(
    'kubectl get pvc -o jsonpath={..requests.storage}; kubectl get kv kv -o jsonpath={..message}',
    (output) => /^(50Gi ?){6}|cannot be expanded to 50Gi/.test(output),
  );
}
