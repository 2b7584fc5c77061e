/**
 * Checks that every code block of docs/how-to/backup.md and docs/how-to/restore.md is classified, and that
 * their Kubernetes examples match the schemas.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { parse } from 'yaml';
import { backupGuideText, classifiedBlocks, inlineCode, withValues } from '../../support/backup-guide.js';
import {
  helmValuesErrors,
  manifestErrors,
  valuesOfOptions,
  type Fields,
} from '../../support/chart-schemas.js';

const recipient = `age1${'q'.repeat(58)}`;

function manifestOf(kind: string, spec: unknown): Fields {
  return { apiVersion: 'kvorum.dev/v1alpha1', kind, metadata: { name: 'example' }, spec };
}

/** The chart copies `cluster.backup` and `cluster.restore` into the KvorumCluster, so both schemas apply. */
function valuesErrors(values: Fields): string[] {
  return [...helmValuesErrors(values), ...manifestErrors(manifestOf('KvorumCluster', values.cluster))];
}

function blockErrors(language: string, text: string): string[] {
  if (text.startsWith('helm ')) return valuesErrors(valuesOfOptions(text));
  const yaml = language === 'yaml' ? text : /<<'YAML'\n(.*?)^YAML$/ms.exec(text)?.[1];
  if (yaml === undefined) return ['neither a manifest nor Helm values'];
  const document = parse(yaml) as Fields;
  return 'kind' in document ? manifestErrors(document) : valuesErrors(document);
}

describe('the backup guide', () => {
  it.each([
    ['a new command', '```sh\nnpx kvorum new-command\n```\n'],
    ['a block without a language', '```\nsomething else\n```\n'],
    ['an indented block', '1. First:\n\n   ```sh\n   npx kvorum new-command\n   ```\n'],
    ['a variant of a tested command', '```sh\nnpx kvorum undo other --to 1-1\n```\n'],
  ])('fails its check when it gains %s', (_name, block) => {
    expect(() => classifiedBlocks()).not.toThrow();
    expect(() => classifiedBlocks(`${backupGuideText}\n${block}`)).toThrow('add a line to');
  });

  it('has an "Untested" notice in the section of every code block that is not tested', () => {
    const untested = classifiedBlocks().filter(({ coverage }) => coverage === 'untested');
    const lines = backupGuideText.split('\n');
    expect(untested.length).toBeGreaterThan(0);
    for (const { line } of untested) {
      const sections = lines.slice(0, line).join('\n').split(/^#+ /m);
      expect(sections.at(-1)).toContain('**Untested.**');
    }
  });
});

describe('the check of the Kubernetes examples in the backup guide', () => {
  const blocks = classifiedBlocks().filter(
    ({ id, coverage }) => coverage === 'kubernetes' && !id.endsWith('Secret'),
  );

  it.each(blocks)('$id matches the schemas', ({ language, commands }) => {
    expect(blockErrors(language, withValues(commands, { recipient }))).toEqual([]);
  });

  it('detects a misspelled field in every example', () => {
    for (const { language, commands } of blocks) {
      const misspelled = withValues(commands, { recipient }).replace(
        /bucket|(?<=spec:\s+\{?)cluster/,
        'typo',
      );
      expect(blockErrors(language, misspelled)).not.toEqual([]);
    }
  });

  it.each([
    ...['dryRun:', 'onConflict:', 'targetTime:', 'backupID:', 'sourceCluster:', 'prefix:'].map((field) => [
      'KvorumRestore',
      field,
    ]),
    ['KvorumBackupSchedule', 'testRestore: {interval: 7d}'],
    ['KvorumBackupSchedule', 'testRestore: {interval: 7d, decryptionKey'],
  ])('%s accepts the inline example `%s`', (kind, start) => {
    const required = kind === 'KvorumRestore' ? { prefix: 'users/' } : { schedule: '17 3 * * *' };
    const fields = parse(inlineCode(start)) as Fields;
    expect(manifestErrors(manifestOf(kind, { cluster: 'kv', ...required, ...fields }))).toEqual([]);
  });
});
