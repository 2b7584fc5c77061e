/** The modes and audit levels of access control. This module has no dependencies. */

/**
 * The authentication modes.
 *
 * - `disabled`: all requests are allowed.
 * - `permissive`: all requests are allowed, and those that would be rejected are reported.
 * - `enforce`: only authorized requests are allowed.
 */
export const authModes = ['disabled', 'permissive', 'enforce'] as const;
export type AuthMode = (typeof authModes)[number];

/** The audit levels, which select the requests to log: none, rejected ones, also writes, or all. */
export const auditLevels = ['none', 'denied', 'writes', 'all'] as const;
export type AuditLevel = (typeof auditLevels)[number];
