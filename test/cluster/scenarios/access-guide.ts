/** Scenario: runs the documented steps that grant a pod access, with authentication and TLS enforced. */
import { readRepositoryFile, shellBlocks } from '../../support/code-blocks.js';
import { run, waitFor } from '../commands.js';
import type { Trial } from '../trial.js';
import { recordScenario } from './installation.js';

const guide = 'docs/how-to/authentication.md';
const heading = 'Grant a pod access';
const enforced = ['--set', 'cluster.clients.auth=enforce', '--set', 'cluster.clients.tls=required'];
const timeoutMs = 240_000;

/** Returns the commands of the guide, with its example names replaced. */
function documentedScript(names: Record<'default' | 'shop' | 'kv', string>): string {
  const sections = readRepositoryFile(guide).split(/^## /m);
  return shellBlocks(sections.find((section) => section.startsWith(heading)) ?? '')
    .map(({ commands }) => commands)
    .join('\n')
    .replaceAll(/\b(?:default|shop|kv)\b/g, (name) => names[name as keyof typeof names]);
}

export function accessGuide(trial: Trial): Promise<void> {
  return recordScenario(trial, 'grant a pod access', '', async (row) => {
    const { kubernetes } = trial;
    const { namespace, release } = kubernetes;
    const shop = `${namespace}-shop`;
    const configure = async (options: string[], reason: string) => {
      await trial.helmUpgrade(options);
      await waitFor(`Secured to have the reason ${reason}`, timeoutMs, async () =>
        (await kubernetes.condition('Secured'))?.reason === reason ? true : undefined,
      );
    };
    try {
      await configure(enforced, 'AuthAndTLSEnforced');
      const script = documentedScript({ default: namespace, shop, kv: release });
      const output = await run('bash', ['-e', '-o', 'pipefail', '-c', script], { timeoutMs });
      if (!output.trimEnd().endsWith('apples')) row.problems.push(`unexpected output: ${output}`);
    } finally {
      await configure([], 'ClientAuthNotEnforced');
      await kubernetes.kubectl(['delete', 'kvorumaccess', 'carts', '--ignore-not-found']);
      await kubernetes.kubectl(['delete', 'namespace', shop, '--ignore-not-found', '--wait=false']);
    }
  });
}
