/** Settings for the access policy file and the audit log. The launcher forwards both to the workers. */
import { auditLevels } from '../access/audit-log.js';
import { enumSetting, stringSetting } from './setting.js';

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
