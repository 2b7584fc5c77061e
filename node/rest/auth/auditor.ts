/** Decides which requests are recorded in the audit log, and builds their records. */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import type { AuditRecord } from '../../../platform/access/audit-log.js';
import type { AuditLevel } from '../../../platform/access/auth-mode.js';
import type { ApiRequest } from '../request-types.js';
import type { AuthContext } from './authorizer.js';
import { isWritePermission, permissionScope, requiredPermissions } from './required-permissions.js';

export interface AuditSink {
  level: AuditLevel;
  /** Whether the backlog of unwritten records is full, so that new writes must be rejected. */
  readonly isBacklogged?: boolean;
  append(line: AuditRecord): void;
}

export interface AccessDenial {
  /** The missing permission, or null if the client is unauthenticated or has no permissions. */
  permission: RequiredPermission | null;
  status: number;
  /** Whether the request was allowed despite the denial, because the authentication mode is `permissive`. */
  isPermissive: boolean;
}

export class Auditor {
  constructor(private readonly log: AuditSink) {}

  /** True if writes must be audited but the audit log's backlog is full. */
  get isBacklogged(): boolean {
    const { level, isBacklogged } = this.log;
    return isBacklogged === true && (level === 'writes' || level === 'all');
  }

  denied(subject: string, auth: AuthContext, apiRequest: ApiRequest, denial: AccessDenial): void {
    const { permission, status, isPermissive } = denial;
    if (this.log.level === 'none') return;
    const missing = permission ?? requiredPermissions(apiRequest)[0];
    const action =
      missing === undefined ? { verb: apiRequest.type } : { verb: missing.verb, ...permissionScope(missing) };
    const audit = isPermissive ? 'would-deny' : 'denied';
    this.log.append({ audit, subject, ...action, ...requestFields(auth, status) });
  }

  /**
   * Writes the audit log records of a completed request, one for each permission that the request required.
   * `subject` returns the client's name, and is called only if a record is written.
   */
  done(subject: () => string, auth: AuthContext, apiRequest: ApiRequest, status: number | undefined): void {
    const { level } = this.log;
    // A request that was admitted and later denied has already been recorded.
    const isDenied = status === 401 || status === 403;
    if (level === 'none' || level === 'denied' || isDenied) return;
    for (const permission of requiredPermissions(apiRequest)) {
      if (level === 'writes' && !isWritePermission(permission)) continue;
      const action = { verb: permission.verb, ...permissionScope(permission) };
      this.log.append({ audit: 'allowed', subject: subject(), ...action, ...requestFields(auth, status) });
    }
  }
}

function requestFields({ requestId, address }: AuthContext, status: number | undefined) {
  return { status, requestId: requestId === '' ? undefined : requestId, address };
}
