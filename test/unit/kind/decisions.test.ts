/** Tests the decisions of `kind:up` and `kind:demo`. test/system/launcher/kind-scripts.test.ts runs the scripts. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { parse, parseAllDocuments } from 'yaml';
import { readRepositoryFile } from '../../support/code-blocks.js';
import { clusterObject, deploymentObject, podObject, workerPods } from '../../support/kind-objects.js';
import { loadScript } from '../../support/scripts.js';

const { selectEngine, isSupportedHelm } = loadScript('kind/prerequisites.mjs') as {
  selectEngine: (requested: string, readVersion: (name: string) => string | undefined) => string | undefined;
  isSupportedHelm: (version: string) => boolean;
};
const { grafana, prometheus, selectHostPorts, addPortMappings } = loadScript('kind/cluster.mjs') as {
  grafana: object;
  prometheus: object;
  selectHostPorts: (services: object[], isFree: (port: number) => boolean) => Promise<{ nodePort: number }[]>;
  addPortMappings: (config: string, mappings: object[]) => string;
};
const { assessRelease, findErrors, selectWorkers } = loadScript('kind/pod-status.mjs') as {
  assessRelease: (objects: object[], release: string) => { result?: object; warnings?: string[] };
  findErrors: (object: object) => string[];
  selectWorkers: (cluster: object, pods: object[], nodes: object[]) => object;
};
const { assessResults } = loadScript('kind/dashboard-check.mjs') as {
  assessResults: (results: object[], labels: object, killedAt: number) => { problems: string[] };
};
const { imageTag } = loadScript('kind/image-tag.mjs') as { imageTag: (root: string) => string };

describe('the container engine', () => {
  const docker = 'Docker version 27.0.1';
  const podman = 'podman version 5.2.0';

  it.each<[string, string, Record<string, string>, string | undefined]>([
    ['is Docker if both are installed', '', { docker, podman }, 'docker'],
    ['is Podman if only it is installed', '', { podman }, 'podman'],
    ['is Podman if the docker command runs Podman', '', { docker: podman, podman }, 'podman'],
    ['is the requested one', 'podman', { docker, podman }, 'podman'],
    ['is missing if the requested one is not installed', 'podman', { docker }, undefined],
  ])('%s', (_, requested, versions, expected) => {
    expect(selectEngine(requested, (name) => versions[name])).toBe(expected);
  });

  it('cannot be an unknown one, which kind would ignore', () => {
    expect(() => selectEngine('podmann', () => podman)).toThrow('must be one of');
  });
});

it('Helm must be 3.14 or later', () => {
  expect(['', 'v3.9.4+g1', 'v3.14.0+g1', 'v4.0.1+g1'].map(isSupportedHelm)).toEqual([
    false,
    false,
    true,
    true,
  ]);
});

describe('port mappings', () => {
  it('map the node ports of the manifest to the next free loopback ports', async () => {
    const mappings = await selectHostPorts([grafana, prometheus], (port) => port !== 3_000);
    const config = parse(addPortMappings(readRepositoryFile('manifests/kind.yaml'), mappings)) as {
      nodes: object[];
    };
    const [grafanaPort, prometheusPort] = parseAllDocuments(
      readRepositoryFile('manifests/kind-node-ports.yaml'),
    ).map((service) => service.getIn(['spec', 'ports', 0, 'nodePort']));
    expect(config.nodes[0]).toEqual({
      role: 'control-plane',
      extraPortMappings: [
        { containerPort: grafanaPort, hostPort: 3_001, listenAddress: '127.0.0.1' },
        { containerPort: prometheusPort, hostPort: 9_090, listenAddress: '127.0.0.1' },
      ],
    });
  });

  it('fail if no port is free', async () => {
    await expect(selectHostPorts([grafana], () => false)).rejects.toThrow('ports 3000 to 3019 are in use');
  });
});

describe('pod errors', () => {
  const withCondition = (condition: object) => ({ ...podObject('p'), status: { conditions: [condition] } });

  it.each<[object, string]>([
    [podObject('p', 'ImagePullBackOff'), 'cannot pull the image example/image:1'],
    [podObject('p', 'CrashLoopBackOff'), 'keeps crashing (OOMKilled, exit code 137)'],
    [podObject('p', 'CreateContainerConfigError'), 'CreateContainerConfigError: details'],
    [
      withCondition({ type: 'PodScheduled', reason: 'Unschedulable', message: 'Insufficient cpu' }),
      'Insufficient cpu',
    ],
    [withCondition({ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }), 'exceeded quota'],
  ])('state their cause (%#)', (object, text) => {
    expect(findErrors(object)).toEqual([expect.stringContaining(text)]);
  });

  it('do not include a normal start', () => {
    expect([podObject('p'), podObject('p', 'ContainerCreating')].flatMap(findErrors)).toEqual([]);
  });
});

describe('a release', () => {
  const operator = deploymentObject('kv-operator');

  it('is ready if its cluster, its operators and its workers are', () => {
    expect(assessRelease([clusterObject(), operator, ...workerPods(3)], 'kv').result).toBeDefined();
  });

  it.each<[string, object[]]>([
    [
      'its status predates the upgrade',
      [clusterObject({}, { observedGeneration: 1 }), operator, ...workerPods(3)],
    ],
    ['it has no status', [{ ...clusterObject(), status: undefined }, operator, ...workerPods(3)]],
    [
      'an old operator still runs',
      [clusterObject(), deploymentObject('kv-operator', { replicas: 2 }), ...workerPods(3)],
    ],
    ['a worker is missing', [clusterObject(), operator, ...workerPods(2)]],
    [
      'a worker is starting',
      [clusterObject(), operator, ...workerPods(2), podObject('p', 'ContainerCreating')],
    ],
    ['it has no cluster', [operator]],
  ])('is not ready if %s', (_, objects) => {
    expect(assessRelease(objects, 'kv').result).toBeUndefined();
  });
});

it('the demo rejects a cluster that would not survive the loss of a worker', () => {
  expect(() => selectWorkers(clusterObject({ workers: 2 }), workerPods(2), [])).toThrow(
    'at least 3, but it is 2',
  );
});

it('the demo does not kill a worker on a cordoned node', () => {
  const cluster = clusterObject({ workers: 3 });
  const pods = workerPods(3).map((pod, index) => ({ ...pod, spec: { nodeName: `node-${index}` } }));
  const nodes = pods.map(({ spec }) => ({
    metadata: { name: spec.nodeName },
    spec: { unschedulable: true },
  }));
  expect(selectWorkers(cluster, pods, nodes.slice(0, 1))).toEqual({
    target: pods[1],
    others: [pods[0], pods[2]],
  });
  expect(() => selectWorkers(cluster, pods, nodes)).toThrow('all workers are on cordoned nodes');
});

describe('the dashboard check', () => {
  const failover = {
    Failovers: ['NaN', 1, 1],
    'Failover duration': ['NaN', 0.3, 'NaN'],
    'Replication health': [1, 0.25, 1],
    'Workers not ready': [0, 1, 0],
  };
  /** Returns the problems, given the values of each panel before, during and after the outage. */
  const problemsOf = (panels: Record<string, (number | string)[]>) => {
    const results = Object.entries({ ...failover, ...panels }).map(([title, values]) => {
      const series = [{ values: values.map((value, time) => [time, String(value)]) }];
      return { uid: 'kvorum', title, expr: 'query', series };
    });
    return assessResults(results, {}, 1).problems;
  };

  it('accepts a failover and a recovery', () => {
    expect(problemsOf({})).toEqual([]);
  });

  it.each<[string, string, (number | string)[]]>([
    ['a panel without numbers', 'Error rate', ['NaN', '+Inf', 'NaN']],
    ['an outage that is not visible', 'Replication health', [1, 1, 1]],
    ['a missing recovery', 'Workers not ready', [0, 1, 1]],
    ['a failover from before the demo', 'Failovers', [1, 'NaN', 'NaN']],
  ])('rejects %s', (_, title, values) => {
    expect(problemsOf({ [title]: values })).toEqual([expect.stringContaining(title)]);
  });
});

it('the image tag changes with the sources, but not with excluded build output', () => {
  const root = mkdtempSync(path.join(tmpdir(), 'kvorum-tag-'));
  const tagAfterWriting = (name: string, content: string) => {
    writeFileSync(path.join(root, name), content);
    return imageTag(root);
  };
  try {
    mkdirSync(path.join(root, 'client/dist'), { recursive: true });
    writeFileSync(path.join(root, 'Dockerfile'), '');
    const tag = tagAfterWriting('.dockerignore', '*\n!client\nclient/dist\n');
    expect(tagAfterWriting('client/dist/index.js', 'output')).toBe(tag);
    expect(tagAfterWriting('client/index.ts', 'source')).not.toBe(tag);
  } finally {
    rmSync(root, { recursive: true });
  }
});

it('the scrape interval of the example Prometheus equals the one that Grafana assumes', () => {
  const scrape = parse(readRepositoryFile('manifests/monitoring/scrape.yaml')) as {
    global: { scrape_interval: string };
  };
  expect(parse(readRepositoryFile('manifests/monitoring/data-source.yaml'))).toMatchObject({
    datasources: [{ jsonData: { timeInterval: scrape.global.scrape_interval } }],
  });
});
