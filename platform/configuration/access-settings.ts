/** Settings for the access policy file and the audit log. The launcher forwards both to the workers. */
import { auditLevels } from '../access/audit-log.js';
import { choice, text } from './setting.js';

export const accessSettings = {
  access: text({
    description: 'file that says who may do what; without it whoever reaches the store may do everything',
    default: '',
    placeholder: 'FILE',
  }),
  audit: choice({
    description: 'with --access: what of requests is written down, who asked and for which keys',
    default: 'denied',
    choices: auditLevels,
  }),
};
