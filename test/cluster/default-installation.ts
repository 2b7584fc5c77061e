/** An installation with the default authentication and TLS settings, on which documented commands can run. */
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { run } from './commands.js';
import { Kubernetes } from './kubernetes.js';
import { recordScenario } from './scenarios/installation.js';
import { Trial, type Row } from './trial.js';

export const stepTimeoutMs = 240_000;

export class DefaultInstallation {
  readonly kubernetes: Kubernetes;
  /** The namespace that replaces `shop` in documented commands. */
  readonly shop: Kubernetes;

  private constructor(
    readonly trial: Trial,
    private readonly directory: string,
  ) {
    this.kubernetes = trial.kubernetes;
    this.shop = new Kubernetes(`${this.kubernetes.namespace}-shop`, 'kv');
  }

  /** Runs `act` with namespaces of its own, which are deleted afterwards. The release is named `kv`. */
  static async use(
    parent: Trial,
    suffix: string,
    act: (own: DefaultInstallation) => Promise<void>,
  ): Promise<void> {
    const namespace = `${parent.kubernetes.namespace}-${suffix}`;
    const trial = new Trial(new Kubernetes(namespace, 'kv'), parent.installation, parent.log);
    const own = new DefaultInstallation(trial, await mkdtemp(path.join(tmpdir(), 'kvorum-bin-')));
    try {
      await symlink(
        path.resolve('tools/scripts/kubectl-kvorum.mjs'),
        path.join(own.directory, 'kubectl-kvorum'),
      );
      await symlink(path.resolve('client'), path.join(own.directory, 'client'));
      await act(own);
    } finally {
      parent.rows.push(...trial.rows);
      await rm(own.directory, { recursive: true });
      await run('kubectl', [
        'delete',
        'namespace',
        namespace,
        own.shop.namespace,
        '--ignore-not-found',
        '--wait=false',
      ]);
    }
  }

  /** Records one result. Returns whether it passed. */
  async step(title: string, act: (row: Row) => Promise<void>): Promise<boolean> {
    const startedAt = performance.now();
    await recordScenario(this.trial, title, '', async (row) => {
      await act(row);
      row.remarks.push(`${Math.round((performance.now() - startedAt) / 1_000)} s`);
    });
    return this.trial.rows.at(-1)?.problems.length === 0;
  }

  async install(options: string[] = []): Promise<void> {
    const { image, chart } = this.trial.installation;
    await this.trial.helmUpgrade(options, image, chart, []);
    await this.kubernetes.waitUntilReplicated(stepTimeoutMs);
  }

  /** Replaces the example namespaces `default` and `shop` in a documented text. */
  localize(text: string): string {
    return text.replaceAll(
      /\b(?:default|shop)\b/g,
      (name) => (name === 'shop' ? this.shop : this.kubernetes).namespace,
    );
  }

  /** Runs shell commands in a context whose namespace is that of the cluster, with the plugin installed. */
  shell(commands: string): Promise<string> {
    const prepare = `cd ${this.directory}
      [ -e config ] || kubectl config view --raw --flatten > config
      export KUBECONFIG=$PWD/config PATH=$PWD:$PATH
      kubectl config set-context --current --namespace ${this.kubernetes.namespace} > /dev/null`;
    return run('bash', ['-e', '-o', 'pipefail', '-c', `${prepare}\n${commands}`], {
      timeoutMs: stepTimeoutMs,
    });
  }
}
