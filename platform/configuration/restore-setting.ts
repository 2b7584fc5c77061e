/**
 * The controller's setting for the backup from which a new cluster is restored. The launcher sets it; users
 * run `kvorum restore` instead.
 */
import { stringSetting } from './setting.js';

export const restoreSetting = stringSetting({
  description: 'backup from which to create a new cluster, as JSON; ignored if the cluster exists',
  default: '',
  placeholder: 'JSON',
});
