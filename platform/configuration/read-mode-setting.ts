/**
 * The setting for the read mode: read leases or quorum confirmation. The launcher forwards it to the workers.
 */
import { readModes } from '../../core/replication/primary/read-lease.js';
import { enumSetting } from './setting.js';

export const readModeSetting = enumSetting({
  description:
    'lease: the primary serves reads under a read lease; quorum: it confirms each read with a quorum, which is safe even if hosts are paused',
  default: 'lease',
  choices: readModes,
});
