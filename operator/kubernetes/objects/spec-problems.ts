/**
 * Validates the spec fields that protect data. The API server does this too, but only against the installed
 * CRD, which can be newer than this operator or edited by hand. A default must never replace such a value.
 */
import { auditLevels } from '../../../platform/access/audit-level.js';
import { tlsModes } from '../../../platform/configuration/tls-settings.js';
import { fieldsOf, isFields } from './untrusted-fields.js';
import type { Fields } from './untrusted-fields.js';

interface Rule {
  expected: string;
  accepts: (value: unknown) => boolean;
}

const isString = (value: unknown): value is string => typeof value === 'string';
const oneOf = (values: readonly unknown[]): Rule => ({
  expected: `one of ${values.join(', ')}`,
  accepts: (value) => values.includes(value),
});
const object: Rule = { expected: 'an object', accepts: isFields };
const strings: Rule = {
  expected: 'a list of strings',
  accepts: (value) => Array.isArray(value) && value.every(isString),
};

/** Matches the durations of `spec.backup.log` whose milliseconds are a safe integer. */
export const logDurationPattern = /^(\d{1,12}s|\d{1,11}m|\d{1,9}h|\d{1,8}d)$/;
const duration: Rule = {
  expected: 'a duration such as 60s, and less than 100000000d',
  accepts: (value) => isString(value) && logDurationPattern.test(value),
};

const rules: Record<string, Rule> = {
  clients: object,
  'clients.auth': oneOf(['open', 'observe', 'enforce']),
  'clients.tls': oneOf(tlsModes),
  'clients.audit': oneOf(auditLevels),
  'clients.localDoor': oneOf([true, false]),
  'clients.names': strings,
  'clients.issuerRef': {
    expected: 'an object with a name',
    accepts: (value) => isString(fieldsOf(value).name) && fieldsOf(value).name !== '',
  },
  reads: oneOf(['lease', 'confirmed']),
  replicationFactor: {
    expected: 'a positive integer',
    accepts: (value) => Number.isSafeInteger(value) && (value as number) > 0,
  },
  backup: object,
  'backup.target': object,
  'backup.encryption': object,
  'backup.encryption.recipients': strings,
  'backup.log.every': duration,
  'backup.log.keep': duration,
  restore: object,
  'restore.at': {
    expected: 'a time such as 2026-12-18T14:03:00Z',
    accepts: (value) => isString(value) && !Number.isNaN(Date.parse(value)),
  },
};

/** Returns one message for each field that is present and invalid. */
export function invalidFields(spec: Fields): string[] {
  return Object.entries(rules).flatMap(([path, { expected, accepts }]) => {
    const value = path.split('.').reduce<unknown>((parent, name) => fieldsOf(parent)[name], spec);
    return value === undefined || value === null || accepts(value) ? [] : [`${path} must be ${expected}`];
  });
}

/**
 * Returns the problems that only prevent the creation of a cluster. `restore` has no effect later, so it must
 * not stop an existing one.
 */
export function creationProblems({ restore }: Fields): string[] {
  return isFields(restore) && !isFields(restore.target)
    ? ['restore.target must be set; to start an empty cluster, remove restore']
    : [];
}
