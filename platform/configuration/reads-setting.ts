/**
 * The setting for the read mode: read leases or quorum confirmation. The launcher forwards it to the workers.
 */
import { readRights } from '../../core/replication/primary/read-lease.js';
import { choice } from './setting.js';

export const readsSetting = choice({
  description:
    'lease: answers reads at once; confirmed: asks a quorum first, for machines that may be stopped unseen',
  default: 'lease',
  choices: readRights,
});
