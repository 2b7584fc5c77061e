/**
 * Run IDs. A run ID identifies one boot of a process. It consists of a random string followed by the
 * deployment ID and the capabilities of the process. Code that does not need these parts treats it as an
 * opaque string.
 *
 *   3f9c…e1.@deployment-id.cfg.rpo
 *
 * The deployment ID (`deploymentId`) identifies the location of the ring store. It is passed to the process at
 * startup and never read from disk, so a clone of a cluster that is started elsewhere does not inherit it.
 * Capabilities (`Capability`) list the kinds of messages that the process supports.
 */
import { assert } from '../../assert.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * A capability that some supported releases lack.
 *
 * - `cfg`: a controller accepts reports of rejected configuration.
 * - `rpo`: a worker accepts the `prune`, `checkedMark` and `longHold` requests.
 * - `formatN`: a worker reads data format N (`data-format.ts`). A worker with `format3` also reads scoped
 *   idempotency records (`idempotency.ts`) and evaluates the transaction features added after 0.2.0, such as
 *   version-only reads. Neither feature requires the cluster to have enabled that format.
 */
export type Capability = 'cfg' | 'rpo' | `format${number}`;

/**
 * Feature flags that every process advertises only for compatibility with release 0.2.0. All supported
 * releases have these features. However, release 0.2.0 sends commands or assigns partitions to a process only
 * if it advertises the flags. Keep them as long as rolling upgrades from 0.2.0 are supported.
 */
const baselineCapabilities = ['orders', 'format2', 'ask', 'backup', 'acl'];

/**
 * The optional protocol features that this release advertises to other processes, in addition to
 * `baselineCapabilities`. With the longest deployment ID, these flags fill the run ID completely.
 */
export const localCapabilities: readonly Capability[] = ['cfg', 'rpo', 'format3'];

const separator = '.';
const deploymentPrefix = '@';
const runIdLengthMax = 128;
/** Minimum length of the random part: 64 bits in hexadecimal. */
const randomLengthMin = 16;
const deploymentIdPattern = /^[\w-]{0,64}$/;

/** Returns whether `text` is a valid deployment ID. */
export function isDeploymentId(text: string): boolean {
  return deploymentIdPattern.test(text);
}

/**
 * Builds a run ID, which identifies one start of a process. The random part is shortened if the ID would
 * otherwise exceed the maximum length.
 *
 * @param deploymentId - The deployment ID, or '' if there is none.
 */
export function formatBootId(
  random: string,
  deploymentId: string,
  capabilities: readonly Capability[],
): string {
  assert(isDeploymentId(deploymentId), 'a deployment ID must be at most 64 letters, digits, _ and -');
  const parts = deploymentId === '' ? [] : [`${deploymentPrefix}${deploymentId}`];
  const suffix = ['', ...parts, ...baselineCapabilities, ...capabilities].join(separator);
  const runId = random.slice(0, Math.max(randomLengthMin, runIdLengthMax - suffix.length)) + suffix;
  assert(runId.length <= runIdLengthMax, 'the run ID exceeds its maximum length');
  return runId;
}

/** Returns the deployment ID in a run ID, or '' if it has none. */
export function parseDeploymentId(runId: string): string {
  const deploymentId = runId.split(separator).find((part, at) => at > 0 && part.startsWith(deploymentPrefix));
  return deploymentId?.slice(deploymentPrefix.length) ?? '';
}

/** Returns whether the process with this run ID (the ID of one process start) supports a capability. */
export function hasCapability(runId: string, capability: Capability): boolean {
  return runId.split(separator).indexOf(capability) > 0;
}

/**
 * Returns whether two deployment IDs are compatible. An empty ID, as used by a manually started process,
 * matches any other.
 */
export function isSameDeployment(own: string, other: string): boolean {
  if (!isRuleEnabled('peer-matches-deployment')) return true;
  return own === '' || other === '' || own === other;
}
