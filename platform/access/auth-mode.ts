/**
 * The authentication modes.
 *
 * - `open`: all requests are allowed. It is not named `off`, which kubectl and Helm parse as `false` in YAML.
 * - `observe`: all requests are allowed, and those that would be rejected are reported.
 * - `enforce`: only authorized requests are allowed.
 */
export const authModes = ['open', 'observe', 'enforce'] as const;
export type AuthMode = (typeof authModes)[number];
