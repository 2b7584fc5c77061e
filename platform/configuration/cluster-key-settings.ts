/** The setting for the cluster key, which authenticates and encrypts all peer connections. */
import { stringSetting } from './setting.js';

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
