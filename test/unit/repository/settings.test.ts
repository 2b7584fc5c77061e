/**
 * Checks that docs/reference/configuration.md mentions only existing settings, and the minimums of limits.
 *
 * @level gate
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { launcherSettings } from '../../../cli/local/config.js';
import { workerSettings } from '../../../node/config.js';
import { controllerSettings } from '../../../operator/config.js';
import { kubernetesSettings } from '../../../operator/kubernetes/settings.js';
import { limitSettings } from '../../../platform/configuration/limit-settings.js';
import { flagNames } from '../../../platform/configuration/setting-name.js';

const page = readFileSync(
  path.resolve(import.meta.dirname, '../../../../docs/reference/configuration.md'),
  'utf8',
);
const all = { ...launcherSettings, ...workerSettings, ...controllerSettings, ...kubernetesSettings };
const flags = new Set(Object.keys(all).flatMap((key) => flagNames(key)));

it('the configuration reference mentions only existing settings', () => {
  const named = [...page.matchAll(/`--(?:no-)?([a-z][a-z-]*[a-z])`/g)].map(([, name = '']) => `--${name}`);
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((flag) => flag !== '--config' && !flags.has(flag))).toEqual([]);
});

it('the configuration reference documents the minimum of each supported limit that has one', () => {
  for (const [key, setting] of Object.entries(limitSettings)) {
    const rejection = refusalOf(() => setting.parse('0'));
    const least = /at least ([\d.]+)(ms|s|KiB|MiB)?/.exec(rejection);
    if (setting.isInternal === true || least?.[1] === '1') continue;
    const row = page.split('\n').find((line) => line.startsWith(`| \`${flagNames(key)[0]} `));
    expect(row?.split(' | ')[2]).toBe(`\`${least?.[1]}${least?.[2] ?? ''}\``);
  }
});

function refusalOf(run: () => unknown): string {
  try {
    run();
    return '';
  } catch (error) {
    return error instanceof Error ? error.message : '';
  }
}
