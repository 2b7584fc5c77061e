/**
 * The setting for the deployment ID, which identifies a cluster's ring store and is supplied by the launcher
 * or operator. It isolates a clone from the original cluster, so it must never be derived from cloned data.
 */
import { stringSetting } from './setting.js';

export const deploymentIdSetting = stringSetting({
  description: 'ID of this deployment; connections from peers with another ID, such as a clone, are rejected',
  default: '',
  placeholder: 'ID',
  pattern: /^[\w-]{0,64}$/,
  expected: 'at most 64 letters, digits, _ and -',
});
