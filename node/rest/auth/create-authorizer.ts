/** Creates the authorizer and connects it to its policy source: an access file, or the cluster. */
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { watchPolicyFile } from '../../../platform/access/policy-file-watcher.js';
import { parsePolicy, compileAccessFilePolicy } from '../../../platform/access/compiled-policy.js';
import { AuditLog } from '../../../platform/access/audit-log.js';
import type { AuditLevel } from '../../../platform/access/auth-mode.js';
import { isInternalAuthorization } from '../../../platform/access/internal-token.js';
import type { TlsMode } from '../../../platform/configuration/tls-settings.js';
import type { Logger } from '../../../platform/logger.js';
import type { Metrics } from '../../../platform/metrics/metrics.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { accessMetrics } from '../../telemetry/metrics/worker-metrics.js';
import type { ConfigRejectionTracker } from '../../telemetry/status/rejected-configuration.js';
import { decodePolicyText, type PolicyFile } from '../../storage/policy-file.js';
import { PolicyAuthorizer } from './policy-authorizer.js';

export interface AuthorizerSettings {
  /** Path of the access policy file, or an empty string for none. */
  accessPolicyFile: string;
  auditLevel: AuditLevel;
  /** Whether to reject all requests until the cluster has distributed an access policy. */
  waitForAccessPolicy: boolean;
}

export interface AuthorizerDependencies {
  /** The cluster keys, or null if the cluster has none. */
  keys: ClusterKeys | null;
  /** Holds the policy that the cluster distributes. Undefined if the policy comes from a file. */
  policyFile: PolicyFile | undefined;
  metrics: Metrics;
  logger: Logger;
  /** The registry of rejected configuration, to which errors in the access policy are reported. */
  rejected?: ConfigRejectionTracker;
  /** The TLS mode of the client port. An access policy received from the cluster can overwrite it. */
  tls: { mode: TlsMode };
  /** Provides the ring configuration, whose worker count is used to divide rate limits. */
  worker: { ring(): RingRecord | null };
}

const clusterHelp =
  "In a pod, mount a serviceAccountToken with the audience 'kvorum'. Elsewhere, create a token with " +
  "'kubectl create token ACCOUNT --audience kvorum'.";

export function createAuthorizer(
  settings: AuthorizerSettings,
  dependencies: AuthorizerDependencies,
): PolicyAuthorizer {
  const { keys, policyFile, metrics, logger, worker } = dependencies;
  const audit = new AuditLog(settings.auditLevel);
  const authorizer = new PolicyAuthorizer({
    isInternal: (authorization) => isInternalAuthorization(keys, authorization),
    audit,
    workers: () => Object.keys(worker.ring()?.members ?? {}).length,
    ...(policyFile === undefined ? {} : { help: clusterHelp }),
  });
  metrics.total(accessMetrics.permissiveDenials, () => [
    [{ reason: 'unauthenticated' }, authorizer.permissiveDenials.unauthenticated],
    [{ reason: 'forbidden' }, authorizer.permissiveDenials.forbidden],
    [{ reason: 'rate_limited' }, authorizer.permissiveDenials.limited],
  ]);
  metrics.total(accessMetrics.auditDropped, () => audit.droppedTotal);
  metrics.total(accessMetrics.policyLoadFailures, () => policyFile?.rejectedCount ?? 0);
  const problem =
    policyFile === undefined
      ? followFile(authorizer, settings.accessPolicyFile, logger)
      : followCluster(authorizer, policyFile, settings.waitForAccessPolicy, dependencies);
  dependencies.rejected?.track('access_policy', problem);
  return authorizer;
}

/**
 * Watches the access policy file, and loads it into the authorizer whenever it changes.
 *
 * @returns A function that returns why the file is currently invalid, or '' if it is valid.
 */
function followFile(authorizer: PolicyAuthorizer, file: string, logger: Logger): () => string {
  let current = '';
  watchPolicyFile(file, ({ grants, problem }) => {
    current = problem;
    // A worker that has never loaded a valid document stays unready, so that clients try another one.
    if (grants.length > 0 || !authorizer.isPolicyMissing) authorizer.adopt(compileAccessFilePolicy(grants));
    const inEffect = grants.map(({ name }) => name).join();
    if (problem === '') logger.info('access policy loaded', { grants: inEffect });
    else
      logger.error('access policy rejected', { event: 'access_policy_rejected', reason: problem, inEffect });
  });
  return () => current;
}

/**
 * Keeps the authorizer up to date with the access policy that the cluster distributes to its workers.
 *
 * Until a policy arrives, all requests are rejected if `mustWait` is true or this worker has stored a policy
 * before. Otherwise authentication is disabled until then.
 *
 * @returns A function that returns the current policy's error message, or '' if there is none.
 */
function followCluster(
  authorizer: PolicyAuthorizer,
  policyFile: PolicyFile,
  mustWait: boolean,
  { tls, logger }: AuthorizerDependencies,
): () => string {
  let current = '';
  const isNew = policyFile.stored === null && policyFile.rejectedCount === 0;
  if (!mustWait && isNew) authorizer.adopt({ mode: 'disabled', grants: [], issuers: [] });
  else logger.info('access policy not loaded; rejecting client requests');
  policyFile.adopt = ({ version, body }) => {
    const { rules, skipped: leftOut } = parsePolicy(decodePolicyText(body));
    tls.mode = rules.tls ?? tls.mode;
    authorizer.adopt(rules);
    logger.info('access policy loaded', { version, mode: rules.mode, grants: rules.grants.length });
    const problems = [...(rules.rejected === undefined ? [] : [rules.rejected]), ...leftOut];
    for (const reason of problems)
      logger.warn('access policy partially rejected', { event: 'access_policy_rejected', reason });
    current = problems[0] ?? '';
  };
  return () => policyFile.problem || current;
}
