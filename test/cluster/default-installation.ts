/** An installation with the default authentication and TLS settings, on which documented commands can run. */
import { mkdtempDisposable, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { run } from './commands.js';
import { Kubernetes } from './kubernetes.js';
import { recordScenario } from './scenarios/installation.js';
import type { Row, Trial } from './trial.js';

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

  /** Runs `act` with a working directory for documented commands. They name the release `kv`. */
  static async use(trial: Trial, act: (own: DefaultInstallation) => Promise<void>): Promise<void> {
    await using directory = await mkdtempDisposable(path.join(tmpdir(), 'kvorum-bin-'));
    await symlink(
      path.resolve('tools/scripts/kubectl-kvorum.mjs'),
      path.join(directory.path, 'kubectl-kvorum'),
    );
    await symlink(path.resolve('client'), path.join(directory.path, 'client'));
    await act(
      new DefaultInstallation(trial.with(new Kubernetes(trial.kubernetes.namespace, 'kv')), directory.path),
    );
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
