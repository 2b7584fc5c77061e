/**
 * OpenTofu with its state in a real cluster.
 *
 * @level nightly
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { readRepositoryFile } from '../../support/code-blocks.js';
import { describeWith } from '../../support/conditional-tests.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

/** The provisioner blocks each apply until the test creates the file `resume`. */
const resource = `
variable "run" {}
resource "terraform_data" "step" {
  triggers_replace = var.run
  provisioner "local-exec" {
    command = "touch started-\${var.run}; until [ -e resume-\${var.run} ] || [ ! -e main.tf ]; do sleep 0.1; done"
  }
}
output "run" { value = var.run }
`;

describeWith('opentofu')('OpenTofu', () => {
  const lockKey = 'terraform/{shop/production}/lock';
  let cwd: string;
  let cluster: ProcessCluster;
  let primary: string;
  let url: string;

  async function tofu(command: string, ...args: string[]) {
    const env = { ...process.env, TF_CLI_ARGS: '-no-color', TF_INPUT: '0' };
    const child = spawn('tofu', [command, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (output += text));
    const [code] = (await once(child, 'close')) as [number];
    return { code, output };
  }

  /** Starts an apply, and returns a function that lets it finish once it holds the lock. */
  async function startApply(run: string) {
    const result = tofu('apply', '-auto-approve', `-var=run=${run}`);
    const hasStarted = () => existsSync(path.join(cwd, `started-${run}`));
    await until(() => 'the provisioner', hasStarted);
    return () => {
      writeFileSync(path.join(cwd, `resume-${run}`), '');
      return result;
    };
  }

  beforeAll(async () => {
    cwd = mkdtempSync(path.join(tmpdir(), 'kvorum-tofu-'));
    cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '4', '--no-restart']);
    ({ primary } = await cluster.explain(encodeURIComponent(lockKey)));
    url = cluster.workerUrl(primary === 'worker-1' ? 1 : 0);
    const backend = /```hcl\n(.*?)```/s.exec(readRepositoryFile('docs/how-to/terraform.md'))?.[1] ?? '';
    writeFileSync(path.join(cwd, 'main.tf'), backend.replaceAll('http://localhost:7401', url) + resource);
    expect(await tofu('init')).toMatchObject({ code: 0 });
  });

  afterAll(async () => {
    rmSync(cwd, { recursive: true, force: true });
    await cluster.stop();
  });

  it('rejects a concurrent apply, and rejects the state of an apply after force-unlock', async () => {
    const finish = await startApply('first');
    const { ID: id } = (await (await fetch(`${url}/v1/kv/${lockKey}`)).json()) as { ID: string };
    const concurrent = await tofu('apply', '-auto-approve', '-var=run=second');
    expect(concurrent.code).toBe(1);
    expect(concurrent.output).toContain(id);
    expect(await tofu('force-unlock', '-force', 'another-id')).toMatchObject({ code: 1 });
    expect(await tofu('force-unlock', '-force', id)).toMatchObject({ code: 0 });
    expect((await finish()).output).toContain('errored.tfstate');
    expect((await fetch(`${url}/v1/terraform/shop/production`)).status).toBe(404);
  });

  it('completes an apply during which the primary fails', async () => {
    const finish = await startApply('failover');
    process.kill(await cluster.pidOf(primary), 'SIGKILL');
    expect(await finish()).toMatchObject({ code: 0 });
    expect((await tofu('output', '-raw', 'run')).output).toMatch(/failover$/);
    expect((await fetch(`${url}/v1/kv/${lockKey}`)).status).toBe(404);
  });
});
