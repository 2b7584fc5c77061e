/**
 * API servers for the contract tests: always the fake one, and a real one if KVORUM_TEST_KUBECONFIG is set.
 * Tests that use the fake may rely only on behavior that both share.
 */
import { ClientTransport } from '../../../operator/kubernetes/api/client-transport.js';
import { readKubeConfiguration } from '../../../operator/kubernetes/api/kube-configuration.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { serveFakeApi } from '../../support/fake-api/http-server.js';

export interface Target {
  transport: ClientTransport;
  namespace: string;
  /** Returns a resource version that is too old to watch from. */
  oldVersion(): string;
  close(): Promise<void>;
}

async function fakeTarget(): Promise<Target> {
  const api = new FakeApiServer();
  const face = await serveFakeApi(api);
  const transport = new ClientTransport(face.config);
  return {
    transport,
    namespace: 'contract',
    oldVersion: () => {
      api.compactedBefore = api.version;
      return String(api.version - 1);
    },
    close: () => face.close(),
  };
}

async function realTarget(file: string): Promise<Target> {
  const { config } = readKubeConfiguration(file);
  const transport = new ClientTransport(config);
  const namespace = `kvorum-contract-${process.pid}`;
  await transport.request({
    method: 'POST',
    path: '/api/v1/namespaces',
    body: { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
  });
  return {
    transport,
    namespace,
    oldVersion: () => '1',
    close: async () => {
      await transport.request({ method: 'DELETE', path: `/api/v1/namespaces/${namespace}` });
    },
  };
}

export const realCluster = process.env.KVORUM_TEST_KUBECONFIG;

export const targets: { name: string; open: () => Promise<Target> }[] = [
  { name: 'fake', open: fakeTarget },
  ...(realCluster === undefined ? [] : [{ name: 'real', open: () => realTarget(realCluster) }]),
];
