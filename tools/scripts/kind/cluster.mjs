// Creates or restarts the kind cluster, and maps the ports of Grafana and Prometheus to the host.
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { clusterName, listObjects, namespace } from './kubectl.mjs';
import { hasCondition } from './pod-status.mjs';
import { capture, step, tryCapture, waitFor } from './steps.mjs';

/** The monitoring Services. Their node ports are defined in manifests/kind-node-ports.yaml. */
export const grafana = { title: 'Grafana', name: 'grafana', port: 3000, nodePort: 30300 };
export const prometheus = { title: 'Prometheus', name: 'prometheus', port: 9090, nodePort: 30909 };

const host = '127.0.0.1';
const portsTried = 20;

export async function clusterExists() {
  return (await capture('kind', ['get', 'clusters'])).split('\n').includes(clusterName);
}

/** Creates the cluster, or starts its nodes if it exists. Makes it the current context and waits for its nodes. */
export async function ensureCluster(engine, withMonitoring) {
  if (await clusterExists()) {
    // The nodes are stopped after a restart of the host. Starting a running node has no effect.
    const nodes = (await capture('kind', ['get', 'nodes', '--name', clusterName])).trim().split('\n');
    await step(`Starting the existing cluster '${clusterName}'`, engine, ['start', ...nodes]);
    await capture('kind', ['export', 'kubeconfig', '--name', clusterName]);
  } else {
    await createCluster(withMonitoring ? await selectHostPorts([grafana, prometheus], isPortFree) : []);
  }
  await waitFor('Waiting for the nodes', 180, async () => {
    const nodes = await listObjects('nodes', namespace);
    const names = nodes.filter((node) => !hasCondition(node, 'Ready')).map(({ metadata }) => metadata.name);
    return nodes.length > 0 && names.length === 0
      ? { result: true }
      : { waitingFor: `Not ready: ${names.join(', ')}` };
  });
}

async function createCluster(mappings) {
  for (const { title, port, hostPort } of mappings)
    if (hostPort !== port) console.error(`Port ${port} is in use, so ${title} uses port ${hostPort}.`);
  using directory = mkdtempDisposableSync(path.join(tmpdir(), 'kvorum-kind-'));
  try {
    const config = path.join(directory.path, 'kind.yaml');
    writeFileSync(config, addPortMappings(readFileSync('manifests/kind.yaml', 'utf8'), mappings));
    const image = process.env.KIND_NODE_IMAGE ? ['--image', process.env.KIND_NODE_IMAGE] : [];
    const create = ['create', 'cluster', '--name', clusterName, '--config', config, ...image];
    await step(`Creating the cluster '${clusterName}' (a minute or two)`, 'kind', create);
  } catch (error) {
    throw new Error(`${error.message}\nSee https://kind.sigs.k8s.io/docs/user/known-issues/`, {
      cause: error,
    });
  }
}

/** Adds to each Service a `hostPort`: its own port, or the next one that is free. */
export async function selectHostPorts(services, isFree) {
  const mappings = [];
  for (const service of services) {
    let hostPort = service.port;
    while (!(await isFree(hostPort))) {
      hostPort += 1;
      if (hostPort === service.port + portsTried)
        throw new Error(
          `ports ${service.port} to ${hostPort - 1} are in use. Free one, or use --no-monitoring.`,
        );
    }
    mappings.push({ ...service, hostPort });
  }
  return mappings;
}

/** Returns the kind configuration with the mappings on its control plane node. They listen only on loopback. */
export function addPortMappings(config, mappings) {
  const entries = mappings.map(({ nodePort, hostPort }) => ({
    containerPort: nodePort,
    hostPort,
    listenAddress: host,
  }));
  return config.replace(
    /^ {2}- role: control-plane$/m,
    `$&\n    extraPortMappings: ${JSON.stringify(entries)}`,
  );
}

/** Returns the URL that the cluster maps to a Service's node port, or null if it was created without a mapping. */
export function mappedUrl(engine, { nodePort }) {
  const mapping = tryCapture(engine, ['port', `${clusterName}-control-plane`, `${nodePort}/tcp`]);
  const port = /:(\d+)$/m.exec(mapping ?? '')?.[1];
  return port === undefined ? null : `http://${host}:${port}`;
}

/**
 * Returns whether a port is free. Binding it is not a sufficient test: on macOS, that succeeds although another
 * process listens on all addresses, and an engine can publish a port without a listening socket.
 */
async function isPortFree(port) {
  const accepts = (address) =>
    new Promise((resolve) => {
      const socket = connect({ host: address, port, timeout: 1_000 });
      const finish = (isConnected) => {
        socket.destroy();
        resolve(isConnected);
      };
      socket.on('connect', () => finish(true));
      for (const event of ['error', 'timeout']) socket.on(event, () => finish(false));
    });
  if ((await accepts(host)) || (await accepts('::1'))) return false;
  return new Promise((resolve) => {
    const server = createServer().on('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
