// Installs Prometheus and Grafana in the kind cluster, and reports how to reach them. Kvorum works without
// them, so a pod that fails to start is a warning and not an error.
import { setTimeout as sleep } from 'node:timers/promises';
import { grafana, mappedUrl, prometheus } from './cluster.mjs';
import { context, forwardPort, listObjects } from './kubectl.mjs';
import { findErrors, isRolledOut } from './pod-status.mjs';
import { step, waitFor } from './steps.mjs';

const monitoringNamespace = 'kvorum-monitoring';
/** For each Service, a path that succeeds only if it is usable. */
const probePaths = { grafana: '/api/dashboards/uid/kvorum', prometheus: '/-/ready' };
/** A node port becomes routable shortly after its pod is ready. */
const probeAttempts = 10;

export async function installMonitoring(engine) {
  const apply = ['apply', '--context', context];
  await step('Installing Prometheus and Grafana', 'kubectl', [
    ...apply,
    '--kustomize',
    'manifests/monitoring',
  ]);
  if (mappedUrl(engine, grafana) === null) return;
  await step('Publishing their ports', 'kubectl', [...apply, '--filename', 'manifests/kind-node-ports.yaml']);
}

/** Returns `{ service, isReady, errors }` for Grafana and for Prometheus. */
async function readStates() {
  const objects = await listObjects('deployments,pods', monitoringNamespace);
  return [grafana, prometheus].map((service) => {
    const own = objects.filter(
      ({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === service.name,
    );
    const isReady = own.some((object) => object.kind === 'Deployment' && isRolledOut(object));
    return { service, isReady, errors: isReady ? [] : own.flatMap(findErrors) };
  });
}

export async function monitoringWarnings() {
  return (await readStates()).flatMap(({ errors }) => errors);
}

/** Waits until each Service is ready or has failed. Returns a paragraph for each, with its URL if it responds. */
export async function waitForMonitoring(engine, timeoutSeconds) {
  const states = await waitFor('Waiting for Prometheus and Grafana', timeoutSeconds, async () => {
    const current = await readStates();
    return current.every(({ isReady, errors }) => isReady || errors.length > 0) ? { result: current } : {};
  }).catch(readStates);
  return Promise.all(
    states.map(async (state) => {
      const url = mappedUrl(engine, state.service);
      const responds = state.isReady && url !== null && (await probe(url, state.service, probeAttempts));
      return describeAccess({ ...state, url, responds });
    }),
  );
}

/** Returns the instructions for reaching a Service. They contain its mapped URL only if that has responded. */
export function describeAccess({ service: { title, name, port }, isReady, errors, url, responds }) {
  if (responds) return `${title}: ${url}/`;
  if (!isReady) {
    const cause = errors[0] ?? `its pod is still starting. See: kubectl -n ${monitoringNamespace} get pods`;
    return `Warning: ${title} is not running: ${cause}\n  Kubernetes keeps retrying. Run npm run kind:up again to get its URL.`;
  }
  const reason =
    url === null
      ? 'this cluster was created without a port mapping for it'
      : 'its mapped port does not respond';
  return `${title} is running, but ${reason}. To reach it on local port ${port}, run:
  kubectl -n ${monitoringNamespace} port-forward svc/${name} ${port} &`;
}

async function probe(url, { name }, attempts) {
  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(url + probePaths[name], { signal: AbortSignal.timeout(2_000) }).catch(
      () => null,
    );
    await response?.body?.cancel();
    if (response?.ok) return true;
    if (attempt === attempts) return false;
    await sleep(500);
  }
}

/** Returns the mapped URL of Grafana, or null if it does not respond. */
export async function findGrafanaUrl(engine) {
  const url = mappedUrl(engine, grafana);
  return url !== null && (await probe(url, grafana, 1)) ? url : null;
}

/** Forwards a local port to Prometheus. Resolves to `{ url, close }`, or to null if Prometheus is not running. */
export async function forwardPrometheus() {
  const { isReady } = (await readStates()).find(({ service }) => service === prometheus);
  return isReady ? forwardPort(monitoringNamespace, `svc/${prometheus.name}`, prometheus.port) : null;
}
