/** Cluster keys for tests. */
import { ClusterKeys } from '../../platform/stream/cluster-keys.js';

/** The content of the key file that all processes of a test cluster share. */
export const testKeyText = `${'a1'.repeat(32)}\n`;

/** The keys in {@link testKeyText}. */
export const testKeys = new ClusterKeys();
testKeys.replace(testKeyText, 'the test key');
