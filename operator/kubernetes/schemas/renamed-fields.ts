/**
 * Backward compatibility for the custom resource fields and enum values that were renamed after release
 * 0.2.0. The CRDs, the operator and the Helm chart accept both the old and the new names.
 *
 * A field's new name must have no default in the CRD. The API server would add that default to existing
 * objects, where it would override the value that the user set under the old name.
 */
import { asObject, truncateNesting, type UntrustedObject } from '../objects/untrusted-fields.js';

interface Rename {
  /** The path of the field, using current names. A parent must be listed before its children. */
  path: string;
  previous: string;
  /**
   * Maps each renamed enum value of the field from its current name to its old name, such as `{ skip: 'keep'
   * }`.
   */
  values?: Record<string, string>;
  /**
   * Whether the old CRD defined a default for this field. If so, the API server has added the field under its
   * old name to every existing object. The current CRD must then allow the old and the new name in the same
   * object.
   */
  hadDefault?: boolean;
}

const claim = (parent: string): Rename[] => [
  { path: `${parent}.persistentVolumeClaim`, previous: 'claim' },
  { path: `${parent}.persistentVolumeClaim.claimName`, previous: 'name' },
  { path: `${parent}.persistentVolumeClaim.subPath`, previous: 'folder' },
];

const backupSelection = (parent: string): Rename[] => [
  { path: `${parent}.sourceCluster`, previous: 'store' },
  { path: `${parent}.backupID`, previous: 'backup' },
  { path: `${parent}.targetTime`, previous: 'at' },
];

const operationStatus: Rename[] = [
  { path: 'status.recoveryPoint', previous: 'instant' },
  { path: 'status.completedAt', previous: 'endedAt' },
];

/** The renames of each resource, by its plural name. */
export const renamedFields: Partial<Record<string, Rename[]>> = {
  kvorumclusters: [
    { path: 'spec.acceptDataLoss', previous: 'acceptLoss' },
    { path: 'spec.readMode', previous: 'reads', values: { quorum: 'confirmed' } },
    { path: 'spec.rebalance.maxConcurrentTransfers', previous: 'maxConcurrentCopies', hadDefault: true },
    { path: 'spec.clients.auth', previous: 'auth', values: { disabled: 'open', permissive: 'observe' } },
    { path: 'spec.clients.extraSANs', previous: 'names' },
    { path: 'spec.clients.allowUnauthenticatedLoopback', previous: 'localDoor' },
    ...claim('spec.backup.target'),
    { path: 'spec.backup.logArchive', previous: 'log' },
    { path: 'spec.backup.logArchive.interval', previous: 'every' },
    { path: 'spec.backup.logArchive.retention', previous: 'keep' },
    { path: 'spec.restore.source', previous: 'target' },
    ...claim('spec.restore.source'),
    { path: 'spec.restore.decryptionKey', previous: 'identity' },
    ...backupSelection('spec.restore'),
  ],
  kvorumbackups: [
    { path: 'spec.timeout', previous: 'deadline' },
    { path: 'spec.retainUntil', previous: 'keepUntil' },
    { path: 'status.phase', previous: 'phase', values: { Verifying: 'Checking', Completed: 'Good' } },
    ...operationStatus,
  ],
  kvorumbackupschedules: [
    { path: 'spec.timeout', previous: 'deadline' },
    { path: 'spec.retention', previous: 'keep' },
    { path: 'spec.testRestore.interval', previous: 'every' },
    { path: 'spec.testRestore.decryptionKey', previous: 'identity' },
    { path: 'status.lastScheduleTime', previous: 'lastTime' },
    { path: 'status.nextScheduleTime', previous: 'nextTime' },
    { path: 'status.lastSuccessfulTestTime', previous: 'testedTime' },
    { path: 'status.lastTestTime', previous: 'testTriedTime' },
  ],
  kvorumrestores: [
    ...backupSelection('spec'),
    { path: 'spec.onConflict', previous: 'existing', values: { skip: 'keep', overwrite: 'replace' } },
    ...operationStatus,
    { path: 'status.expired', previous: 'ended' },
    { path: 'status.skipped', previous: 'kept' },
    { path: 'status.unchanged', previous: 'equal' },
  ],
};

/**
 * Returns the spec and status of an object with all previous names replaced. If both names of a field are
 * set, the current one takes precedence.
 */
export function withCurrentFieldNames(
  resource: string,
  object: unknown,
): { spec: UntrustedObject; status: UntrustedObject } {
  const { spec, status } = asObject(object);
  const result = { spec: asObject(truncateNesting(spec)), status: asObject(truncateNesting(status)) };
  for (const { path, previous, values = {} } of renamedFields[resource] ?? []) {
    const names = path.split('.');
    const name = names.pop() ?? '';
    const parent = names.reduce<UntrustedObject>((fields, step) => asObject(fields[step]), result);
    const value = parent[name] ?? parent[previous];
    Reflect.deleteProperty(parent, previous);
    if (value !== undefined) parent[name] = Object.keys(values).find((key) => values[key] === value) ?? value;
  }
  return result;
}

/**
 * Returns a copy of a custom resource's `status` in which each renamed field also appears under its old name.
 * The status thus stays readable if the operator or the CRD is rolled back to release 0.2.0.
 */
export function withPreviousFieldNames(resource: string, status: object): object {
  const result: UntrustedObject = { ...status };
  for (const { path, previous } of renamedFields[resource] ?? []) {
    const [part, name = ''] = path.split('.');
    if (part === 'status' && name in result) result[previous] = result[name];
  }
  return result;
}
