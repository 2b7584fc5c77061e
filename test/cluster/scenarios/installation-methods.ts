/** Installs the chart as a subchart, through `helm template`, and as a namespace administrator. */
import { rmSync } from 'node:fs';
import { createParentChart } from '../../support/parent-chart.js';
import { helm } from '../commands.js';
import { Kubernetes } from '../kubernetes.js';
import { imageValues, settings, type Row, type Trial } from '../trial.js';
import { recordScenario } from './installation.js';

export const timeoutMs = 120_000;

/** Returns the Helm options for the smallest cluster. `prefix` is the path of a subchart's values. */
export function smallestCluster({ installation }: Trial, prefix = ''): string[] {
  const size = settings('cluster.workers=1', 'cluster.partitions=2', 'operator.replicas=1');
  const options = [...imageValues(installation.image), ...size];
  return options.map((option) => (option === '--set' ? option : prefix + option));
}

/** Records a problem unless `attempt` fails with a message that contains `reason`. */
export async function expectRejection(row: Row, attempt: Promise<unknown>, reason: string): Promise<void> {
  const message = await attempt.then(() => 'it succeeded', String);
  if (!message.includes(reason)) row.problems.push(`expected the rejection "${reason}", but: ${message}`);
}

export function subchart(trial: Trial): Promise<void> {
  const own = trial.with(new Kubernetes(trial.kubernetes.namespace, 'app-cache'));
  return recordScenario(own, 'subchart', '', async (row) => {
    const { kubernetes, installation } = own;
    const chart = createParentChart(installation.chart, ['', 'cache']);
    const release = ['app', '--namespace', kubernetes.namespace];
    const values = [
      ...smallestCluster(own, 'cache.'),
      ...settings('kvorum.enabled=false', 'cache.cluster.pod.securityContext.runAsUser=null'),
    ];
    const upgrade = (...more: string[]) =>
      helm(['upgrade', '--install', ...release, chart, ...values, ...more]);
    try {
      await upgrade();
      await kubernetes.waitUntilReplicated(timeoutMs);
      await helm(['test', ...release]);
      const ids = await kubernetes.kubectl(['get', 'pods', '--output=jsonpath={..runAsUser}{..fsGroup}']);
      if (ids !== '') row.problems.push(`the pods specify the IDs ${ids}`);
      const ports = await kubernetes.kubectl([
        'get',
        'service/app',
        '--output=jsonpath={.spec.ports[*].port}',
      ]);
      if (ports !== '3000') row.problems.push(`the Service of the parent chart has the ports ${ports}`);
      const rename = upgrade(...settings('cache.fullnameOverride=other'));
      await expectRejection(row, rename, 'set fullnameOverride=app-cache');
      await upgrade(...settings('cache.fullnameOverride=app-cache'));
    } finally {
      rmSync(chart, { recursive: true });
    }
  });
}

export function helmTemplate(trial: Trial): Promise<void> {
  const own = trial.with(new Kubernetes(trial.kubernetes.namespace, 'store'));
  return recordScenario(own, 'helm template', '', async (row) => {
    await own.applyCrds();
    const { kubernetes, installation } = own;
    const release = ['kv', installation.chart, '--namespace', kubernetes.namespace, '--skip-tests'];
    const apply = async (...values: string[]) => {
      const options = [...smallestCluster(own), ...settings('fullnameOverride=store', ...values)];
      const input = await helm(['template', ...release, ...options]);
      await kubernetes.kubectl(['apply', '--filename=-'], { input });
    };
    await apply();
    await kubernetes.waitUntilReplicated(timeoutMs);
    const waitForType = (type: string) =>
      kubernetes.kubectl(['wait', 'service/store', `--for=jsonpath={.spec.type}=${type}`]);
    await apply('cluster.service.type=LoadBalancer', 'cluster.service.externalTrafficPolicy=Local');
    await waitForType('LoadBalancer');
    await apply();
    await waitForType('ClusterIP');

    const script = `fetch('http://store-operator:8082' + process.argv[1]).then((r) => console.log(r.status))`;
    for (const [path, status] of Object.entries({ '/metrics': '200', '/v1/ring': '403' })) {
      const actual = await kubernetes.kubectl(['exec', 'store-worker-0', '--', 'node', '-e', script, path]);
      if (actual.trim() !== status) row.problems.push(`the operator responded to ${path} with ${actual}`);
    }
  });
}

export function namespaceAdministrator(own: Trial): Promise<void> {
  return recordScenario(own, 'namespace administrator', '', async (row) => {
    await own.applyCrds();
    const { kubernetes, installation } = own;
    const roles = `--filename=${installation.chart}/files/user-roles.yaml`;
    await kubernetes.kubectl(['apply', roles]);
    for (const role of ['admin', 'edit'])
      await kubernetes.kubectl([
        'create',
        'rolebinding',
        role,
        `--clusterrole=${role}`,
        `--user=${role}-user`,
      ]);
    const release = ['kv', '--namespace', kubernetes.namespace, '--kube-as-user=admin-user'];
    try {
      const options = ['--skip-crds', ...smallestCluster(own), ...settings('rbac.clusterWide=false')];
      await helm(['install', ...release, installation.chart, ...options, '--wait', '--timeout=2m']);
      await kubernetes.waitUntilReplicated(timeoutMs);
      await helm(['test', ...release]);
      await kubernetes.kubectl(['get', 'kvorumcluster/kv', '--as=edit-user']);
      const scale = kubernetes.kubectl(['scale', 'kvorumcluster/kv', '--replicas=3', '--as=edit-user']);
      await expectRejection(row, scale, 'forbidden');
      await helm(['uninstall', ...release]);
    } finally {
      await kubernetes.kubectl(['delete', roles]);
    }
  });
}
