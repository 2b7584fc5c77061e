/**
 * The controller's setting for the backup from which a new cluster is restored. The launcher sets it; users
 * run `kvorum restore` instead.
 */
import { text } from './setting.js';

export const restoreSetting = text({
  description: 'makes a new store from this backup, told as JSON; one that exists stays as it is',
  default: '',
  placeholder: 'JSON',
});
