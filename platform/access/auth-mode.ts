/**
 * The authentication modes.
 *
 * - `disabled`: all requests are allowed.
 * - `permissive`: all requests are allowed, and those that would be rejected are reported.
 * - `enforce`: only authorized requests are allowed.
 */
export const authModes = ['disabled', 'permissive', 'enforce'] as const;
export type AuthMode = (typeof authModes)[number];
