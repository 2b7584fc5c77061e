/** Implements `kubectl kvorum connect`, which prints the manifest of an application. It changes nothing. */
import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import { AccessError } from '../../client/src/index.js';
import { resourcePath, type NamedObject } from '../connection/kubernetes/api-client.js';
import { clusterNotFoundError, type SelectedCluster } from '../connection/kubernetes/cluster-selection.js';
import type { CommandOutcome } from '../exit-codes.js';
import { printNotice, writeResult } from '../output.js';
import {
  applicationManifest,
  generatedLabel,
  placeholderCommand,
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

interface Deployment extends NamedObject {
  spec?: { template?: { spec?: { containers?: { command?: string[] }[] } } };
}

interface ServiceAccount extends NamedObject {
  imagePullSecrets?: unknown;
  automountServiceAccountToken?: boolean;
}

/** Leaves room for a suffix within the 63 characters of a label value. */
const maxNameLength = 50;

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
  if (application.namespace === namespace)
    printNotice(
      `ServiceAccounts in namespace ${namespace} can read and write all keys, regardless of --prefix and ` +
        '--read-only, unless the Helm value cluster.clients.grantNamespaceAccess is false',
    );
  if (pullSecrets.length > 0 && application.namespace !== namespace)
    printNotice(`the Kvorum image needs its pull Secrets in namespace ${application.namespace} too`);
  const documents = items.map((item) => stringify(item, { aliasDuplicateObjects: false, version: '1.1' }));
  const header =
    '# Replace image, command and startupProbe in the Deployment with those of your application.\n';
  await writeResult(options, { apiVersion: 'v1', kind: 'List', items }, header + documents.join('---\n'));
  return 'done';
}

/** Chooses the objects and names so that the manifest replaces nothing that the user has created or adapted. */
async function inspectApplication(
  { api }: SelectedCluster,
  application: Application,
): Promise<ApplicationManifestInput['application']> {
  const { namespace, serviceAccount } = application;
  const name = serviceAccount.slice(0, maxNameLength).replace(/[-.]+$/, '');
  // An object that the user cannot read is assumed to exist.
  const unreadable = { metadata: { name } };
  const [namespaceObject, account, deployments] = await Promise.all([
    ifForbidden(api.find(`/api/v1/namespaces/${namespace}`), unreadable),
    ifForbidden(
      api.find<ServiceAccount>(resourcePath('serviceaccounts', namespace, serviceAccount)),
      unreadable,
    ),
    ifForbidden(api.list<Deployment>(resourcePath('deployments', namespace)), [unreadable]),
  ]);
  if (account === unreadable)
    printNotice(`cannot read ServiceAccount ${namespace}/${serviceAccount}; create it if it does not exist`);
  const taken = deployments.filter((one) => !isPlaceholder(one)).map(({ metadata }) => metadata.name);
  let deployment = name;
  for (let count = 1; taken.includes(deployment); count++)
    deployment = `${name}-example${count === 1 ? '' : `-${count}`}`;
  return {
    ...application,
    deployment,
    createsNamespace: namespaceObject === null,
    createsServiceAccount: account === null || isUnmodified(account),
  };
}

function ifForbidden<Result>(request: Promise<Result>, fallback: NoInfer<Result>): Promise<Result> {
  return request.catch((error: unknown) => {
    if (error instanceof AccessError) return fallback;
    throw error;
  });
}

function isGenerated({ metadata }: NamedObject): boolean {
  return metadata.labels?.[generatedLabel.name] === generatedLabel.value;
}

/** Whether the Deployment is a generated one in which the user has not put an application. */
function isPlaceholder(deployment: Deployment): boolean {
  const commands = deployment.spec?.template?.spec?.containers?.map(({ command }) => command);
  return isGenerated(deployment) && isDeepStrictEqual(commands, [placeholderCommand]);
}

/** Whether the ServiceAccount is a generated one to which the user has added no settings. */
function isUnmodified(account: ServiceAccount): boolean {
  const annotations = Object.keys(account.metadata.annotations ?? {});
  return (
    isGenerated(account) &&
    annotations.every((name) => name.startsWith('kubectl.kubernetes.io/')) &&
    account.imagePullSecrets === undefined &&
    account.automountServiceAccountToken === undefined
  );
}
