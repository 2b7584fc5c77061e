/** The audit levels, which select the requests to log: none, rejected ones, also writes, or all. */
export const auditLevels = ['none', 'denied', 'writes', 'all'] as const;
export type AuditLevel = (typeof auditLevels)[number];
