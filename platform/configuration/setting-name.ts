/**
 * Derives a setting's flag, environment variable and file key from its name in code. A duration's name ends
 * in `Ms`. Because its value may include a unit, the name without that suffix is also accepted everywhere,
 * and is the one that --help shows.
 *
 *   leaseMs   →  --lease, --lease-ms   KVORUM_LEASE, KVORUM_LEASE_MS   lease, leaseMs
 */

export const environmentPrefix = 'KVORUM_';

/** Returns the setting's keys in a configuration file, with the preferred one first. */
export function fileNames(key: string): string[] {
  return key.endsWith('Ms') ? [key.slice(0, -2), key] : [key];
}

export function kebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

export function flagNames(key: string): string[] {
  return fileNames(key).map((name) => `--${kebabCase(name)}`);
}

export function environmentNames(key: string): string[] {
  return fileNames(key).map((name) => environmentPrefix + kebabCase(name).replaceAll('-', '_').toUpperCase());
}
