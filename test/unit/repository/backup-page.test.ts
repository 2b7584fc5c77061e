/**
 * Checks that every code block of docs/how-to/backup.md and docs/how-to/restore.md is classified, and that
 * their Kubernetes examples match the schemas.
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { backupPage, classifiedBlocks, inlineCode, withValues } from '../../support/backup-page.js';
import { readRepositoryFile, repositoryRoot } from '../../support/code-blocks.js';

type Fields = Record<string, unknown>;

interface Crd {
  spec: { names: { kind: string }; versions: { schema: { openAPIV3Schema: object } }[] };
}

const crdFolder = 'charts/kvorum/crds';
const crds = readdirSync(path.join(repositoryRoot, crdFolder)).map(
  (file) => parse(readRepositoryFile(`${crdFolder}/${file}`)) as Crd,
);
const valuesSchema = JSON.parse(readRepositoryFile('charts/kvorum/values.schema.json')) as object;
const recipient = `age1${'q'.repeat(58)}`;

function schemaErrors(schema: object, value: unknown): string[] {
  const ajv = new Ajv({ allErrors: true, strict: false, validateFormats: false });
  return ajv.validate(schema, value) ? [] : [ajv.errorsText()];
}

/** Rejects unknown fields, which the API server would drop. */
function strictSchema(schema: object): object {
  return JSON.parse(JSON.stringify(schema), (name, value: Fields | null) =>
    name !== 'metadata' && value?.type === 'object' && 'properties' in value
      ? { additionalProperties: false, ...value }
      : value,
  ) as object;
}

function manifestErrors(manifest: Fields): string[] {
  const crd = crds.find(({ spec }) => spec.names.kind === manifest.kind);
  const schema = crd?.spec.versions[0]?.schema.openAPIV3Schema;
  if (schema === undefined || manifest.apiVersion !== 'kvorum.dev/v1alpha1')
    return ['unknown kind or version'];
  return schemaErrors(strictSchema(schema), manifest);
}

function manifestOf(kind: string, spec: unknown): Fields {
  return { apiVersion: 'kvorum.dev/v1alpha1', kind, metadata: { name: 'example' }, spec };
}

function merged(base: unknown, changes: unknown): unknown {
  const isMap = (value: unknown): value is Fields =>
    typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isMap(base) || !isMap(changes)) return changes;
  const entries = Object.entries(changes).map(([name, value]) => [name, merged(base[name], value)]);
  return { ...base, ...Object.fromEntries(entries) };
}

/** The chart copies `cluster.backup` and `cluster.restore` into the KvorumCluster, so both schemas apply. */
function valuesErrors(values: Fields): string[] {
  const defaults: unknown = parse(readRepositoryFile('charts/kvorum/values.yaml'));
  return [
    ...schemaErrors(valuesSchema, merged(defaults, values)),
    ...manifestErrors(manifestOf('KvorumCluster', values.cluster)),
  ];
}

/** Returns the values that the `--set` options of a Helm command specify. */
function valuesOfOptions(command: string): Fields {
  const assignments = [...command.matchAll(/--set ([\w.]+)=(\S+)/g)].map(([, name = '', value]) =>
    name.split('.').reduceRight<unknown>((inner, field) => ({ [field]: inner }), value),
  );
  return assignments.reduce(merged, {}) as Fields;
}

function blockErrors(language: string, text: string): string[] {
  if (text.startsWith('helm ')) return valuesErrors(valuesOfOptions(text));
  const yaml = language === 'yaml' ? text : /<<'YAML'\n(.*?)^YAML$/ms.exec(text)?.[1];
  if (yaml === undefined) return ['neither a manifest nor Helm values'];
  const document = parse(yaml) as Fields;
  return 'kind' in document ? manifestErrors(document) : valuesErrors(document);
}

describe('classification', () => {
  it.each([
    ['a new command', '```sh\nnpx kvorum new-command\n```\n'],
    ['a block without a language', '```\nsomething else\n```\n'],
    ['an indented block', '1. First:\n\n   ```sh\n   npx kvorum new-command\n   ```\n'],
    ['a variant of a tested command', '```sh\nnpx kvorum undo other --to 1-1\n```\n'],
  ])('fails when the page gains %s', (_name, block) => {
    expect(() => classifiedBlocks()).not.toThrow();
    expect(() => classifiedBlocks(`${backupPage}\n${block}`)).toThrow('add a line to');
  });

  it('finds a notice in the section of every untested block', () => {
    const untested = classifiedBlocks().filter(({ coverage }) => coverage === 'untested');
    const lines = backupPage.split('\n');
    expect(untested.length).toBeGreaterThan(0);
    for (const { line } of untested) {
      const sections = lines.slice(0, line).join('\n').split(/^#+ /m);
      expect(sections.at(-1)).toContain('**Untested.**');
    }
  });
});

describe('Kubernetes examples', () => {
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
