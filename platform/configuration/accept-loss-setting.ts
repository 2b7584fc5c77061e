/** The setting with which an administrator confirms data loss, using a code from the controller's status. */
import { text } from './setting.js';

export const acceptLossSetting = text({
  description: 'accepts the loss that the status tells of under this code',
  default: '',
  placeholder: 'CODE',
  pattern: /^([0-9a-f]{4}-[0-9a-f]{4})?$/,
  expected: 'a code from acceptableLoss in the controller’s status',
});
