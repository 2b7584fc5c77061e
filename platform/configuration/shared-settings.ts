/** Settings that several programs share, or that the launcher forwards to the controller and the workers. */
import { stringSetting, enumSetting, listSetting, SettingError, integerSetting } from './setting.js';
import { auditLevels } from '../access/auth-mode.js';
import { readModes } from '../../core/replication/primary/read-lease.js';

/**
 * The `--accept-data-loss` setting, with which an administrator lets the cluster recover despite lost data.
 * Its value is the confirmation token that the controller's status reports in `unconfirmedDataLoss`.
 */
export const acceptDataLossSetting = stringSetting({
  description:
    'confirm the data loss that the controller status reports with this token; unlike a point-in-time ' +
    'restore, this can leave cross-partition transactions partially applied',
  default: '',
  placeholder: 'TOKEN',
  pattern: /^([0-9a-f]{4}-[0-9a-f]{4})?$/,
  expected: 'the token from unconfirmedDataLoss in the controller status',
});

/** Settings for the access policy file and the audit log. The launcher forwards both to the workers. */
export const accessSettings = {
  accessPolicyFile: stringSetting({
    description: 'YAML file with the access policy; without one, authentication is disabled',
    default: '',
    placeholder: 'FILE',
  }),
  auditLevel: enumSetting({
    description: 'requests to record in the audit log when access control is enabled',
    default: 'denied',
    choices: auditLevels,
  }),
};

/** The setting for the cluster key, which authenticates and encrypts all peer connections. */
export const clusterKeySettings = {
  clusterKeyFile: stringSetting({
    description: 'file with the cluster key, which authenticates and encrypts peer connections (required)',
    default: '',
    placeholder: 'FILE',
  }),
};

/** Returns an error message if no key file is configured. */
export function validateClusterKeySettings({ clusterKeyFile }: { clusterKeyFile: string }): string[] {
  if (clusterKeyFile !== '') return [];
  return ['--cluster-key-file must be given (generate a key with: openssl rand -hex 32)'];
}

/**
 * The `--deployment-id` setting, which distinguishes a cluster from its clones. Processes with different IDs
 * reject each other's connections. The ID must never be derived from the cluster's stored data, because a
 * clone would then have the same ID.
 */
export const deploymentIdSetting = stringSetting({
  description: 'ID of this deployment; connections from peers with another ID, such as a clone, are rejected',
  default: '',
  placeholder: 'ID',
  pattern: /^[\w-]{0,64}$/,
  expected: 'at most 64 letters, digits, _ and -',
});

/**
 * The `--read-mode` setting, which selects how a primary ensures that its reads are current. With `lease`,
 * the primary relies on a time-limited read lease. With `quorum`, it confirms each read with a majority of
 * the replicas.
 */
export const readModeSetting = enumSetting({
  description:
    'lease: the primary serves reads under a read lease; quorum: it confirms each read with a quorum, which is safe even if hosts are paused',
  default: 'lease',
  choices: readModes,
});

/**
 * Internal controller setting that specifies, as JSON, the backup from which to create a new cluster. Users
 * do not set it directly; the `kvorum restore-cluster` command does.
 */
export const restoreSetting = stringSetting({
  description: 'backup from which to create a new cluster, as JSON; ignored if the cluster exists',
  default: '',
  placeholder: 'JSON',
});

const origin = /^(?:\*|[a-z][a-z\d+.-]*:\/\/[^\s/?#,@]{1,253})$/i;
const hostName = /^(?:\*|[\w.-]{1,253}|\[[\da-fA-F:.]+\])$/;

/** Settings for the allowed hosts and origins of the HTTP servers. See `platform/http/origin-guard.ts`. */
export const allowedOriginSettings = {
  allowedHosts: listSetting({
    description:
      'comma-separated host names, in addition to localhost, that local clients may send in the Host header; * allows all',
    placeholder: 'NAMES',
    parseItem(text) {
      if (hostName.test(text)) return text;
      throw new SettingError(`must be host names without ports, not '${text}'`);
    },
  }),
  allowedOrigins: listSetting({
    description:
      'comma-separated origins that may send cross-origin requests (CORS), such as https://app.example; * allows all',
    placeholder: 'ORIGINS',
    parseItem(text) {
      if (origin.test(text)) return text;
      throw new SettingError(`must be origins such as https://app.example, without a path, not '${text}'`);
    },
  }),
};

export const partitionsSetting = integerSetting({
  description:
    'number of partitions, a power of two that cannot be changed later; 0 means about 8 per worker, at least 32',
  default: 0,
  range: { min: 0, max: 65_536 },
});

export const replicationFactorSetting = integerSetting({
  description: 'number of replicas per partition; 0 means one per worker, up to 3',
  default: 0,
  range: { min: 0, max: 15 },
});

export const clusterIdSetting = stringSetting({
  description: 'ID of the cluster (required)',
  default: null,
  placeholder: 'ID',
  pattern: /^[!-~]{1,128}$/,
  expected: 'at most 128 ASCII characters without spaces',
});
