/** The setting for the cluster key, which authenticates and encrypts all peer connections. */
import { text } from './setting.js';

export const keySettings = {
  clusterKeyFile: text({
    description: 'file with the cluster key, which authenticates and encrypts peer connections (required)',
    default: '',
    placeholder: 'FILE',
  }),
};

/** Returns an error message if no key file is configured. */
export function keyProblems({ clusterKeyFile }: { clusterKeyFile: string }): string[] {
  if (clusterKeyFile !== '') return [];
  return ['--cluster-key-file must be given (generate a key with: openssl rand -hex 32)'];
}
