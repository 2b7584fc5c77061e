/**
 * The controller's HTTP endpoints for starting and listing backups when Kvorum runs without Kubernetes.
 * Starting a backup requires authorization (see `backup-authorizer.ts`). A caller that chooses the
 * destination directory must also prove that it can write there (see
 * `platform/access/write-access-challenge.ts`).
 */
import path from 'node:path';
import express, { type Express } from 'express';
import type { BackupSummary } from '../../core/backup/backup-message.js';
import type { BackupProgress } from '../../core/backup/backup-machine.js';
import {
  withEncryptionRecipients,
  formatTarget,
  parseTarget,
  type TargetSpec,
} from '../../core/backup/target-spec.js';
import { KvorumError } from '../../core/errors.js';
import { verifyWriteAccessProof } from '../../platform/access/write-access-challenge.js';
import { addGetRoute, sendJson, rejectOtherMethods } from '../../platform/http/probe-routes.js';
import type { Logger } from '../../platform/logger.js';
import type { LogArchiveStats } from '../metrics/log-archive-stats.js';
import type { BackupAuthorizer } from './backup-authorizer.js';
import type { BackupRunner } from './backup-runner.js';
import type { BackupScheduler } from './backup-scheduler.js';

export interface BackupRoutesOptions {
  /** The ID under which this cluster's backups are stored. */
  clusterId: string;
  authorize: BackupAuthorizer;
  backups: Pick<BackupRunner, 'start' | 'current' | 'recent' | 'progress'>;
  /** The backup scheduler; null if no backup target was configured at startup. */
  scheduler: Pick<BackupScheduler, 'stored'> | null;
  log: Pick<LogArchiveStats, 'restorable'>;
  /** Where backups are written if the request names no directory; null if no backup target is configured. */
  target: TargetSpec | null;
  /**
   * Public keys for encrypting a backup that is written to a directory named in the request, instead of to
   * the configured backup target.
   */
  recipients: readonly string[];
}

const errors = {
  unknownBackup: 'The backup is neither running nor among the recent backups of this controller.',
  noTarget: 'Specify a directory: the cluster was started without --backup-target.',
  notAbsolute: 'The directory must be an absolute path. Configure other targets with --backup-target.',
  noWriteAccess: 'A backup to a directory requires write access to that directory on the controller host.',
};
const maxBodyBytes = 16 * 1024;
const timeoutMs = 6 * 3_600_000;

/** Registers `POST /v1/backups`, `GET /v1/backups` and `GET /v1/backups/:id`. */
export function addBackupRoutes(app: Express, options: BackupRoutesOptions, logger: Logger): void {
  const { backups, scheduler } = options;
  app.post('/v1/backups', express.json({ limit: maxBodyBytes }), async (request, response) => {
    const address = request.socket.remoteAddress ?? '';
    const subject = await options.authorize(request.headers.authorization ?? null).catch((error: unknown) => {
      logger.warn('backup request rejected', { address, reason: String(error) });
      throw error;
    });
    const target = resolveTarget(request.body, options);
    const started = backups.start({ target, timeoutMs, keepUntilMs: 0 });
    if ('refused' in started) throw new KvorumError('unavailable', started.refused);
    logger.info('backup requested', { subject, address, id: started.id, target: formatTarget(target) });
    response.status(202);
    const progress = backups.progress(started.id);
    sendJson(response, progress === null ? started : toBackupJson(progress));
  });
  app.get('/v1/backups', (_request, response) => {
    const { current, recent } = backups;
    response.set('Cache-Control', 'no-store');
    const target = options.target === null ? null : formatTarget(options.target);
    sendJson(response, {
      clusterId: options.clusterId,
      target,
      current: current === null ? null : toBackupJson(current),
      recent: recent.map(toBackupJson),
      stored: scheduler?.stored?.backups.map(toBackupJson) ?? null,
      recoveryWindow: options.log.restorable,
    });
  });
  rejectOtherMethods(app, '/v1/backups', 'GET, HEAD, POST');
  addGetRoute(app, '/v1/backups/:id', (request, response) => {
    const progress = backups.progress(String(request.params.id));
    if (progress === null) throw new KvorumError('unknown-path', errors.unknownBackup);
    sendJson(response, toBackupJson(progress));
  });
}

/**
 * Converts a backup to its JSON form in the API. The input uses the different field names of the backup
 * manifest.
 */
function toBackupJson(backup: (BackupProgress | BackupSummary) & { archived?: number }): object {
  const { endedAtMs, markMs, archived, ...others } = backup;
  const times = { completedAtMs: endedAtMs, recoveryPointMs: markMs };
  return { ...others, ...times, partitionsCompleted: archived };
}

/**
 * Returns the directory specified in the request body, or the default target.
 *
 * @throws KvorumError `malformed-body` if there is no valid target; `forbidden` without proof of write
 *   access.
 */
function resolveTarget(body: unknown, { target, recipients }: BackupRoutesOptions): TargetSpec {
  const { folder, proof } = (body ?? {}) as Record<string, unknown>;
  if (folder === undefined) {
    if (target !== null) return target;
    throw new KvorumError('malformed-body', errors.noTarget);
  }
  const spec = typeof folder === 'string' ? parseTarget(folder) : null;
  if (spec === null || !('folder' in spec) || !path.isAbsolute(spec.folder))
    throw new KvorumError('malformed-body', errors.notAbsolute);
  if (!verifyWriteAccessProof(spec.folder, proof)) throw new KvorumError('forbidden', errors.noWriteAccess);
  return withEncryptionRecipients(spec, recipients);
}
