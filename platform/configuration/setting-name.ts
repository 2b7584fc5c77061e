/**
 * Derives a setting's flag, environment variable and file key from its name in code. A duration's name ends
 * in `Ms`. Because its value may include a unit, the name without that suffix is also accepted everywhere,
 * and is the one that --help shows.
 *
 *   key        applyDelayMs
 *   flags      --apply-delay, --apply-delay-ms
 *   variables  KVORUM_APPLY_DELAY, KVORUM_APPLY_DELAY_MS
 *   file keys  applyDelay, applyDelayMs
 */

export const environmentPrefix = 'KVORUM_';

/** Returns the setting's keys in a configuration file, with the preferred one first. */
export function configFileKeys(key: string): string[] {
  return key.endsWith('Ms') ? [key.slice(0, -2), key] : [key];
}

function kebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Converts a file key such as `dataDir` to its flag, `--data-dir`. */
export function flagName(name: string): string {
  return `--${kebabCase(name)}`;
}

/** Converts a file key such as `dataDir` to its environment variable, `KVORUM_DATA_DIR`. */
export function environmentVariableName(name: string): string {
  return environmentPrefix + kebabCase(name).replaceAll('-', '_').toUpperCase();
}

export function flagNames(key: string): string[] {
  return configFileKeys(key).map(flagName);
}

export function environmentVariableNames(key: string): string[] {
  return configFileKeys(key).map(environmentVariableName);
}
