/** The kinds of configuration that a worker reloads while it runs, and can therefore reject. */
export const configurationKinds = ['access_policy', 'certificate'] as const;

export type ConfigurationKind = (typeof configurationKinds)[number];
