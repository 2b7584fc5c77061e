// Generates the sections of docs/reference/configuration.md and docs/reference/limits.md from the settings
// tables and the limit constants.
import { parse } from 'yaml';
import { launcherSettings } from '../../../dist/cli/local/config.js';
import { restoreSettings } from '../../../dist/cli/local/restore-settings.js';
import { defaultLimits } from '../../../dist/core/limits.js';
import { claimSecondsMax, delaySecondsMax } from '../../../dist/core/protocol/model/queue.js';
import {
  transactionItemsMax,
  transactionPartitionsMax,
} from '../../../dist/core/protocol/model/transaction.js';
import { workerSettings } from '../../../dist/node/config.js';
import { maxRowsPerPage } from '../../../dist/node/rest/routes/range-request.js';
import { defaultHttpLimits } from '../../../dist/node/rest/server/limits.js';
import { jsonValuesMax } from '../../../dist/node/service/json-validation.js';
import { batchBytesMax, batchItemsMax } from '../../../dist/node/service/operations/batch.js';
import { ttlSecondsMax } from '../../../dist/node/service/write.js';
import { controllerSettings, processSettings } from '../../../dist/operator/config.js';
import { kubernetesSettings } from '../../../dist/operator/kubernetes/settings.js';
import { limitSettings } from '../../../dist/platform/configuration/limit-settings.js';
import { flagNames } from '../../../dist/platform/configuration/setting-name.js';
import { helpSentence, pageWithSections } from './page-sections.mjs';
import { code, table } from './schema-tables.mjs';
import { memoryShares, planMemory } from '../../../dist/core/memory/memory-plan.js';
import { pageBytesMax } from '../../../dist/core/protocol/model/range-query.js';

const count = (value) => value.toLocaleString('en');
const days = (seconds) => (seconds === 86_400 ? '1 day' : `${count(seconds / 86_400)} days`);

function size(bytes) {
  if (bytes % 2 ** 20 === 0) return `${bytes / 2 ** 20} MiB`;
  return bytes % 1_024 === 0 ? `${bytes / 1_024} KiB` : `${count(bytes)} bytes`;
}

function flagCell(key, { placeholder, defaultValue }) {
  const [flag] = flagNames(key);
  if (placeholder !== '') return code(`${flag} ${placeholder}`);
  return code(defaultValue ? flag.replace('--', '--no-') : flag);
}

const defaultCell = ({ placeholder, defaultText }) => (placeholder && defaultText ? code(defaultText) : '');

/** Returns the table of a process's settings, without the limits that all processes share. */
function settingsTable(settings) {
  const rows = Object.entries(settings)
    .filter(([key]) => !(key in limitSettings))
    .map(([key, one]) => [flagCell(key, one), defaultCell(one), helpSentence(one.description)]);
  return table(['Flag', 'Default', 'Description'], rows);
}

function minimumCell({ placeholder, range: { min } }) {
  if (min === 1) return '';
  return code({ TIME: `${min}ms`, SIZE: size(min).replace(' ', ''), N: min }[placeholder]);
}

/** Returns the file name and text of the configuration reference. */
export function configurationReference(root) {
  const limits = Object.entries(limitSettings)
    .filter(([, one]) => !one.isInternal)
    .map(([key, one]) => [
      flagCell(key, one),
      defaultCell(one),
      minimumCell(one),
      helpSentence(one.description),
    ]);
  return pageWithSections(root, 'docs/reference/configuration.md', {
    'local cluster': settingsTable(launcherSettings),
    'local restore': settingsTable(restoreSettings),
    worker: settingsTable(workerSettings),
    controller: settingsTable(controllerSettings),
    operator: settingsTable({ ...processSettings, ...kubernetesSettings }),
    limits: table(['Flag', 'Default', 'Minimum', 'Description'], limits),
  });
}

/** Returns the file name and text of the limits reference. `crds` are the CRDs as YAML. */
export function limitsReference(root, crds) {
  const { spec } = crds.map((text) => parse(text)).find((crd) => crd.spec.names.kind === 'KvorumCluster');
  const clusterSpec = spec.versions[0].schema.openAPIV3Schema.properties.spec;
  const configurable = (key, format) => [format(defaultLimits[key]), code(flagNames(key)[0])];
  const topology = (key) => {
    const { maximum, enum: values } = clusterSpec.properties[key];
    const local = count(launcherSettings[key].range.max);
    return [`${values?.join(', ') ?? count(maximum)} on Kubernetes; ${local} locally`, ''];
  };
  const rows = [
    ['Key size', ...configurable('maxKeyBytes', size)],
    ['Value size', ...configurable('maxValueBytes', size)],
    ['Batch', `${count(batchItemsMax)} operations, ${size(batchBytesMax)}`, ''],
    ['Transaction', `${count(transactionItemsMax)} items each in \`if\`, \`do\` and \`read\``, ''],
    ['Size of a transaction request', ...configurable('maxValueBytes', size)],
    ['Partitions per transaction', count(transactionPartitionsMax), ''],
    ['JSON body or import line', `${count(jsonValuesMax)} values`, ''],
    ['Page of a listing', `${count(maxRowsPerPage)} keys, ${size(pageBytesMax)}`, ''],
    ['TTL', days(ttlSecondsMax), ''],
    ['Job claim', days(claimSecondsMax), ''],
    ['Job delay', days(delaySecondsMax), ''],
    ['Request deadline', ...configurable('requestDeadlineMs', (ms) => `${ms / 1_000} seconds`)],
    ['Idempotency key retention', ...configurable('idempotencyTtlMs', (ms) => `${ms / 60_000} minutes`)],
    ['Idempotency keys per partition', ...configurable('maxIdempotencyKeysPerPartition', count)],
    ['Version history per worker', ...configurable('historyBytes', size)],
    [
      'Client connections per worker',
      `${count(defaultHttpLimits.connectionsMax)}; fewer below 1 GiB of memory`,
      '',
    ],
    ['Workers', count(clusterSpec.properties.workers.maximum), ''],
    ['Replication factor', ...topology('replicationFactor')],
    ['Partitions (a power of two)', ...topology('partitions')],
  ];
  return pageWithSections(root, 'docs/reference/limits.md', {
    limits: table(['Item', 'Limit', 'Flag'], rows),
  });
}

/** Returns the file name and text of the page that describes the memory budget. */
export function memoryReference(root) {
  const plans = [512, 1024, 4096].map((mebibytes) => planMemory(mebibytes * 2 ** 20));
  const rows = Object.entries(memoryShares).map(([name, { use }]) => [
    code(name),
    use,
    ...plans.map((plan) => count(plan[name] / 2 ** 20)),
  ]);
  return pageWithSections(root, 'docs/internals/memory.md', {
    shares: table(['Share', 'Use', '512 MiB', '1 GiB', '4 GiB'], rows),
  });
}
