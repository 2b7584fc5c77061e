// npm run kind:demo: kills a worker of the cluster from kind:up under load, and verifies the failover, the
// recovery, the data and the dashboards.
import { parseOptions } from './kind/arguments.mjs';
import { clusterExists } from './kind/cluster.mjs';
import { runDemo } from './kind/demo.mjs';
import { clusterName, context, forwardPort, kubectl, listObjects, namespace } from './kind/kubectl.mjs';
import { findGrafanaUrl, forwardPrometheus } from './kind/monitoring.mjs';
import { selectWorkers } from './kind/pod-status.mjs';
import { checkPrerequisites } from './kind/prerequisites.mjs';
import { waitForRelease } from './kind/release.mjs';
import { capture, main, tryCapture } from './kind/steps.mjs';

const usage = `Usage: npm run kind:demo -- [options]

  --rate N             Requests per second, half of them writes (default: 100)
  --outage SECONDS     Time until the killed worker may restart (default: 20)
  --timeout SECONDS    Maximum time to wait for the recovery (default: 300)`;

const loopbackPort = 8081;

await main(async () => {
  const options = parseOptions(usage, { rate: 100, outage: 20, timeout: 300 });
  if (options === null) return;
  const engine = await checkPrerequisites({ kubectl: true });
  if (!(await clusterExists()))
    throw new Error(`there is no kind cluster '${clusterName}'. Run npm run kind:up first.`);
  const { cluster, pods } = await waitForRelease(options.timeout);
  const { target, others } = selectWorkers(cluster, pods, await listObjects('nodes', namespace));
  const cleanups = [];
  const cleanUp = () => {
    for (const cleanup of cleanups.splice(0)) cleanup();
  };
  process.once('exit', cleanUp);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));
  try {
    const forwards = [];
    for (const pod of others) {
      const forward = await forwardPort(namespace, `pod/${pod.metadata.name}`, loopbackPort);
      cleanups.push(forward.close);
      forwards.push(forward);
    }
    const prometheus = await forwardPrometheus();
    if (prometheus !== null) cleanups.push(prometheus.close);
    const grafana = await findGrafanaUrl(engine);
    if (grafana !== null) console.log(`Watch the dashboard at ${grafana}/d/kvorum?from=now-5m&refresh=5s`);
    await runDemo({
      urls: forwards.map(({ url }) => url),
      prometheusUrl: prometheus?.url ?? null,
      labels: { namespace, cluster: cluster.metadata.name, worker: target.metadata.name },
      ratePerSecond: options.rate,
      seconds: { steady: 25, outage: options.outage, scrape: 5 },
      ...workerOutage(engine, target, cleanups),
      waitForRecovery: () => waitForRelease(options.timeout),
      log: console.log,
    });
  } finally {
    cleanUp();
  }
});

/**
 * Returns functions that kill a worker and let it restart.
 *
 * Deleting the pod is not enough: the worker would receive SIGTERM and hand over its partitions without a
 * failover. The kubelet would also restart it between two scrapes. Therefore its process receives SIGKILL,
 * and its node, which has its volume, is cordoned for the duration of the outage.
 */
function workerOutage(engine, { metadata, spec, status }, cleanups) {
  const container = status.containerStatuses.find(({ name }) => name === 'worker');
  const id = container.containerID.replace('containerd://', '');
  return {
    async killWorker() {
      // Synchronous, because it also runs while the process exits.
      cleanups.push(() => tryCapture('kubectl', ['uncordon', spec.nodeName, '--context', context]));
      await kubectl(['cordon', spec.nodeName]);
      await capture(engine, [
        'exec',
        spec.nodeName,
        'ctr',
        '--namespace=k8s.io',
        'tasks',
        'kill',
        '--signal=SIGKILL',
        id,
      ]);
      await kubectl([
        'delete',
        'pod',
        metadata.name,
        '--namespace',
        namespace,
        '--grace-period=1',
        '--wait=false',
      ]);
    },
    restartWorker: () => kubectl(['uncordon', spec.nodeName]),
  };
}
