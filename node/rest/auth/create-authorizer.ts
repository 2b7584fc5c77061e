/** Creates the authorizer and connects it to its policy source: an access file, or the cluster. */
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { watchPolicyFile } from '../../../platform/access/policy-file-watcher.js';
import { parsePolicy, compileFilePolicy } from '../../../platform/access/compiled-policy.js';
import { AuditLog, type AuditLevel } from '../../../platform/access/audit-log.js';
import { isInternalAuthorization } from '../../../platform/access/internal-token.js';
import type { TlsMode } from '../../../platform/configuration/tls-settings.js';
import type { Logger } from '../../../platform/logger.js';
import type { Metrics } from '../../../platform/metrics/metrics.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { accessMetrics } from '../../telemetry/metrics/worker-metrics.js';
import type { RejectedConfiguration } from '../../telemetry/status/rejected-configuration.js';
import { policyText, type PolicyFile } from '../../storage/policy-file.js';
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
  kept: PolicyFile | undefined;
  metrics: Metrics;
  logger: Logger;
  /** Receives the problems of the access policy. */
  rejected?: RejectedConfiguration;
  /** Client TLS settings. A policy from the cluster can change the mode. */
  tls: { mode: TlsMode };
  /** Provides the ring, from which the number of workers is read. */
  worker: { ring(): RingRecord | null };
}

const clusterHelp =
  "In a pod, mount a serviceAccountToken for the audience 'kvorum' and send what is in it; elsewhere " +
  "'kubectl create token ACCOUNT --audience kvorum' makes one.";

export function createAuthorizer(
  settings: AuthorizerSettings,
  parts: AuthorizerDependencies,
): PolicyAuthorizer {
  const { keys, kept, metrics, logger, worker } = parts;
  const audit = new AuditLog(settings.auditLevel);
  const gate = new PolicyAuthorizer({
    isOwn: (authorization) => isInternalAuthorization(keys, authorization),
    audit,
    workers: () => Object.keys(worker.ring()?.members ?? {}).length,
    ...(kept === undefined ? {} : { help: clusterHelp }),
  });
  metrics.total(accessMetrics.wouldRefuse, () => [
    [{ reason: 'unauthenticated' }, gate.wouldRefuse.unauthenticated],
    [{ reason: 'forbidden' }, gate.wouldRefuse.forbidden],
    [{ reason: 'rate_limited' }, gate.wouldRefuse.limited],
  ]);
  metrics.total(accessMetrics.auditLost, () => audit.lostTotal);
  metrics.total(accessMetrics.refusedDocuments, () => kept?.refused ?? 0);
  const problem =
    kept === undefined
      ? followFile(gate, settings.accessPolicyFile, logger)
      : followCluster(gate, kept, settings.waitForAccessPolicy, parts);
  parts.rejected?.track('access_policy', problem);
  return gate;
}

/** Applies the access file whenever it changes. Returns a function that reports its current problem. */
function followFile(gate: PolicyAuthorizer, file: string, logger: Logger): () => string {
  let current = '';
  watchPolicyFile(file, ({ grants, problem }) => {
    current = problem;
    // A worker that has never loaded a valid document stays unready, so that clients try another one.
    if (grants.length > 0 || !gate.isClosed) gate.adopt(compileFilePolicy(grants));
    const inEffect = grants.map(({ name }) => name).join();
    if (problem === '') logger.info('who may do what has changed', { grants: inEffect });
    else
      logger.error('access policy rejected', { event: 'access_policy_rejected', reason: problem, inEffect });
  });
  return () => current;
}

/**
 * Applies the policies that the cluster distributes. A worker that has ever stored one rejects all requests
 * until it has a current one. Returns a function that reports the current problem of the policy.
 */
function followCluster(
  gate: PolicyAuthorizer,
  kept: PolicyFile,
  mustWait: boolean,
  { tls, logger }: AuthorizerDependencies,
): () => string {
  let current = '';
  const isNew = kept.found === null && kept.refused === 0;
  if (!mustWait && isNew) gate.adopt({ mode: 'disabled', grants: [], issuers: [] });
  else logger.info('nobody is let in until another process has said who may do what');
  kept.adopt = ({ version, body }) => {
    const { rules, leftOut } = parsePolicy(policyText(body));
    tls.mode = rules.tls ?? tls.mode;
    gate.adopt(rules);
    logger.info('who may do what has changed', { version, mode: rules.mode, grants: rules.grants.length });
    const problems = [...(rules.rejected === undefined ? [] : [rules.rejected]), ...leftOut];
    for (const reason of problems)
      logger.warn('access policy rejected in part', { event: 'access_policy_rejected', reason });
    current = problems[0] ?? '';
  };
  return () => kept.problem || current;
}
