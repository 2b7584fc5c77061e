/** The setting with which an administrator confirms data loss, using a token from the controller's status. */
import { stringSetting } from './setting.js';

export const acceptDataLossSetting = stringSetting({
  description: 'confirm the data loss that the controller status reports with this token',
  default: '',
  placeholder: 'TOKEN',
  pattern: /^([0-9a-f]{4}-[0-9a-f]{4})?$/,
  expected: 'the token from unconfirmedDataLoss in the controller status',
});
