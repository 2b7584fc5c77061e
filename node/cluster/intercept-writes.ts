/** Wraps the interface to a worker's local replicas so that writes can be intercepted. */
import type { LocalReplicas } from '../ports.js';

/** Returns replicas that pass writes to `write`, and all other calls to `local`. */
export function interceptWrites(local: LocalReplicas, write: LocalReplicas['write']): LocalReplicas {
  return {
    write,
    read: (...args) => local.read(...args),
    readRange: (...args) => local.readRange(...args),
    readChanges: (...args) => local.readChanges(...args),
    readHistory: (...args) => local.readHistory(...args),
    awaitCommit: (...args) => local.awaitCommit(...args),
    lockState: (...args) => local.lockState(...args),
    onTransactionChanges: (listener) => local.onTransactionChanges(listener),
    logTime: (partition) => local.logTime(partition),
    ring: () => local.ring(),
  };
}
