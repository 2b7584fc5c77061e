/** Tests that the setting names of release 0.2.0 are still honored. */
import { describe, expect, it } from '@jest/globals';
import { launcherSettings } from '../../../cli/local/config.js';
import { restoreSettings } from '../../../cli/local/restore-settings.js';
import { workerSettings } from '../../../node/config.js';
import { controllerSettings } from '../../../operator/config.js';
import { kubernetesSettings } from '../../../operator/kubernetes/settings.js';
import { readConfiguration } from '../../../platform/configuration/configuration.js';
import {
  deprecatedSettings,
  addDeprecatedEnvAliases,
} from '../../../platform/configuration/deprecated-settings.js';
import {
  environmentVariableName,
  configFileKeys,
  flagName,
} from '../../../platform/configuration/setting-name.js';
import type { Settings } from '../../../platform/configuration/setting.js';

const settings: Settings = {
  ...restoreSettings,
  ...launcherSettings,
  ...workerSettings,
  ...controllerSettings,
  ...kubernetesSettings,
};

/** A valid value that differs from the default, by placeholder. */
const samples: Record<string, string> = {
  '': 'true',
  TIME: '7s',
  SIZE: '17MiB',
  N: '1717',
  RATIO: '0.17',
  URL: 'http://example.test/',
  TOKEN: '1717-abcd',
  COUNTS: 'last=17',
  KEYS: `age1${'q'.repeat(58)}`,
};

function read(commandArguments: string[], environment: Record<string, string> = {}, file = '') {
  const input = { commandArguments, environment, readFile: () => file };
  return readConfiguration({ name: 'test', description: '' }, settings, input);
}

describe.each(Object.entries(deprecatedSettings))('%s', (key, deprecated) => {
  const setting = settings[key];
  const sample = samples[setting?.placeholder ?? ''] ?? 'sample';
  const [oldText, text] = Object.entries(deprecated.values ?? {})[0] ?? [sample, sample];
  const [name = ''] = configFileKeys(key);
  const values = { [key]: setting?.parse(text) };

  it('a renamed setting is accepted under its deprecated flag, environment variable and config file key, with a warning', () => {
    expect(values[key]).not.toEqual(setting?.defaultValue);
    for (const old of configFileKeys(deprecated.key)) {
      expect(read(setting?.placeholder === '' ? [flagName(old)] : [flagName(old), oldText])).toMatchObject({
        values,
        deprecations: [`${flagName(old)} is deprecated; use ${flagName(name)}`],
      });
      expect(read([], { [environmentVariableName(old)]: oldText })).toMatchObject({
        values,
        warnings: [],
        deprecations: [`${environmentVariableName(old)} is deprecated; use ${environmentVariableName(name)}`],
      });
      expect(read(['--config', 'c'], {}, `${old}: '${oldText}'`)).toMatchObject({
        values,
        deprecations: [`c: ${old} is deprecated; use c: ${name}`],
      });
    }
  });

  it('a renamed setting causes no warning when its new and deprecated environment variables have equivalent values', () => {
    const variables = addDeprecatedEnvAliases({ [environmentVariableName(name)]: text });
    expect(variables[environmentVariableName(configFileKeys(deprecated.key)[0] ?? '')]).toBe(oldText);
    expect(read([], variables)).toMatchObject({ values, warnings: [], deprecations: [] });
  });
});

it('different values under the current and the deprecated name of a setting are rejected', () => {
  expect(read([], { KVORUM_WAIT_FOR_ACCESS: 'true', KVORUM_WAIT_FOR_ACCESS_POLICY: 'false' })).toEqual({
    type: 'wrong',
    problems: [
      'KVORUM_WAIT_FOR_ACCESS_POLICY and KVORUM_WAIT_FOR_ACCESS are the same setting; specify only one',
    ],
  });
});

it('a deprecated flag overrides an environment variable that has the current name', () => {
  expect(read(['--no-local-door'], { KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK: 'true' })).toMatchObject({
    values: { allowUnauthenticatedLoopback: false },
  });
});
