/** Implements `kubectl kvorum connect`, which prints the manifest of an application. It changes nothing. */
import { stringify } from 'yaml';
import { AccessError } from '../../client/src/index.js';
import { resourcePath, type NamedObject } from '../connection/kubernetes/api-client.js';
import { clusterNotFoundError, type SelectedCluster } from '../connection/kubernetes/cluster-selection.js';
import type { CommandOutcome } from '../exit-codes.js';
import { printNotice, writeResult } from '../output.js';
import {
  applicationManifest,
  generatedLabel,
  type ApplicationManifestInput,
} from './application-manifest.js';

export interface Application {
  namespace: string;
  serviceAccount: string;
}

export interface ConnectOptions {
  prefix: string[];
  readOnly?: true;
  output: 'text' | 'json';
}

const maxLabelLength = 63;
const exampleSuffix = '-example';

export async function printApplicationManifest(
  cluster: SelectedCluster,
  application: Application,
  options: ConnectOptions,
): Promise<CommandOutcome> {
  const { spec = {}, status = {} } = await cluster.read();
  const operators = await cluster.listPods('operator');
  const operatorServiceAccount = operators[0]?.spec.serviceAccountName;
  const image = status.image ?? spec.image;
  // The operator publishes the CA certificate before it writes the first status.
  if (operatorServiceAccount === undefined || image === undefined || status.phase === undefined)
    throw clusterNotFoundError(`The operator of ${cluster.description} is not running yet`);
  const { api, namespace, name } = cluster;
  const usesTls = spec.clients?.tls !== 'none';
  const hasCa = (await api.find(resourcePath('configmaps', namespace, `${name}-ca`))) !== null;
  const pullSecrets = spec.imagePullSecrets ?? [];
  const items = applicationManifest({
    cluster: { namespace, name, usesTls, hasCa, operatorServiceAccount },
    application: await inspectApplication(cluster, application),
    prefixes: options.prefix,
    isReadOnly: options.readOnly === true,
    image: { name: image, pullPolicy: spec.imagePullPolicy ?? 'IfNotPresent', pullSecrets },
  });
  if (usesTls && !hasCa)
    printNotice(`ConfigMap ${name}-ca does not exist, so the application will use its system trust store`);
  if (pullSecrets.length > 0 && application.namespace !== namespace)
    printNotice(`the Kvorum image needs its pull Secrets in namespace ${application.namespace} too`);
  const documents = items.map((item) => stringify(item, { aliasDuplicateObjects: false, version: '1.1' }));
  const header =
    '# Replace image, command and startupProbe in the Deployment with those of your application.\n';
  await writeResult(options, { apiVersion: 'v1', kind: 'List', items }, header + documents.join('---\n'));
  return 'done';
}

/** Chooses the objects and names so that the manifest does not replace a workload of the user. */
async function inspectApplication(
  { api }: SelectedCluster,
  application: Application,
): Promise<ApplicationManifestInput['application']> {
  const { namespace, serviceAccount } = application;
  // An object that the user cannot read is assumed to exist.
  const find = (path: string) =>
    api.find<NamedObject>(path).catch((error: unknown): NamedObject => {
      if (error instanceof AccessError) return { metadata: { name: '' } };
      throw error;
    });
  const name = serviceAccount.slice(0, maxLabelLength - exampleSuffix.length).replace(/[-.]+$/, '');
  const existing = await find(resourcePath('deployments', namespace, name));
  const isTaken =
    existing !== null && existing.metadata.labels?.[generatedLabel.name] !== generatedLabel.value;
  const createsNamespace = (await find(`/api/v1/namespaces/${namespace}`)) === null;
  return { ...application, deployment: isTaken ? name + exampleSuffix : name, createsNamespace };
}
