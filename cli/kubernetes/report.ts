/** Implements `kubectl kvorum report`. It reads neither Secrets nor ConfigMaps, and works while the cluster is down. */
import { stringify } from 'yaml';
import { KvorumError } from '../../client/src/index.js';
import { resourcePath, type NamedObject, type Resource } from '../connection/kubernetes/api-client.js';
import {
  clusterSelector,
  type Pod,
  type SelectedCluster,
} from '../connection/kubernetes/cluster-selection.js';
import type { CommandOutcome } from '../exit-codes.js';
import { printNotice, writeResult } from '../output.js';
import { redact } from './redaction.js';

export interface ReportOptions {
  tail: number;
  output: 'text' | 'json';
}

interface ReportedObject extends NamedObject {
  spec?: { cluster?: string };
  involvedObject?: { name?: string };
}

/** Runs a request. Records a failure under the name `part`, and returns null in that case. */
type Attempt = <Result>(part: string, request: () => Promise<Result>) => Promise<Result | null>;

/** Resources that refer to a cluster with `spec.cluster`. */
const customResources: Resource[] = [
  'kvorumaccesses',
  'kvorumbackups',
  'kvorumbackupschedules',
  'kvorumrestores',
];
/** Resources that have the labels of a cluster. */
const labeledResources: Resource[] = [
  'deployments',
  'statefulsets',
  'jobs',
  'pods',
  'persistentvolumeclaims',
  'services',
  'poddisruptionbudgets',
  'networkpolicies',
  'leases',
];

/** Prints the report. The outcome is negative if a part of it could not be collected. */
export async function printReport(cluster: SelectedCluster, options: ReportOptions): Promise<CommandOutcome> {
  const { api, namespace, name } = cluster;
  const errors: string[] = [];
  const attempt: Attempt = (part, request) =>
    request().catch((error: unknown) => {
      if (!(error instanceof KvorumError)) throw error;
      errors.push(`${part}: ${error.message}`);
      return null;
    });
  const list = async (resource: Resource, selector?: string) =>
    (await attempt(resource, () => api.list<ReportedObject>(resourcePath(resource, namespace), selector))) ??
    [];
  const resources: Partial<Record<Resource, ReportedObject[]>> = {};
  const object = await cluster.read();
  for (const resource of customResources)
    resources[resource] = (await list(resource)).filter(({ spec }) => spec?.cluster === name);
  for (const resource of labeledResources) resources[resource] = await list(resource, clusterSelector(name));
  const names = new Set([object, ...Object.values(resources).flat()].map(({ metadata }) => metadata.name));
  // The prefix includes the events of pods that no longer exist.
  const events = (await list('events')).filter(
    ({ involvedObject: { name: subject = '' } = {} }) => names.has(subject) || subject.startsWith(`${name}-`),
  );
  resources.resourcequotas = await list('resourcequotas');
  const logs = await readLogs(cluster, (resources.pods ?? []) as Pod[], options.tail, attempt);
  const createdAt = new Date().toISOString();
  const report = redact({ createdAt, errors, cluster: object, resources, events, logs }) as object;
  await writeResult(options, report, stringify(report, { lineWidth: 0 }));
  for (const error of errors) printNotice(`the report is incomplete: ${error}`);
  printNotice('the report can contain key names and client addresses; review it before you share it');
  return errors.length === 0 ? 'done' : 'no';
}

/** Returns the logs by `POD/CONTAINER`, and those of a container's previous run by `POD/CONTAINER/previous`. */
async function readLogs(
  { api, namespace }: SelectedCluster,
  pods: readonly Pod[],
  tail: number,
  attempt: Attempt,
): Promise<Record<string, string>> {
  const logs: Record<string, string> = {};
  for (const { metadata, status = {} } of pods) {
    const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
    for (const { name, state, lastState } of containers) {
      const read = async (title: string, previous: boolean) => {
        const query = `container=${name}&tailLines=${tail}&previous=${previous}`;
        const path = `${resourcePath('pods', namespace, metadata.name)}/log?${query}`;
        const text = await attempt(`log of ${title}`, () => api.readText(path));
        if (text !== null) logs[title] = text;
      };
      if (lastState?.terminated !== undefined) await read(`${metadata.name}/${name}/previous`, true);
      if (state?.waiting === undefined) await read(`${metadata.name}/${name}`, false);
    }
  }
  return logs;
}
