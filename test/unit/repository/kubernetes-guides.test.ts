/**
 * Checks the examples in the Kubernetes and security guides, and the reference of phases and conditions.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { parse } from 'yaml';
import { accessSpecSchema } from '../../../platform/access/access-schema.js';
import {
  helmValuesErrors,
  manifestErrors,
  valuesOfOptions,
  type Fields,
} from '../../support/chart-schemas.js';
import { codeBlocks, readRepositoryFile, shellBlocks } from '../../support/code-blocks.js';
import { itWith } from '../../support/conditional-tests.js';

const guide = (name: string) => readRepositoryFile(`docs/how-to/${name}.md`);

/** Returns the schema violations of a YAML document. Built-in Kubernetes kinds are only parsed. */
function documentErrors(text: string): string[] {
  const document = parse(text) as Fields;
  if (document.kind === undefined) return helmValuesErrors(document);
  if (document.apiVersion === 'v1') return [];
  const policyErrors =
    accessSpecSchema.safeParse(document.spec).error?.issues.map(({ message }) => message) ?? [];
  // The policy file of a local cluster does not name a KvorumCluster.
  return [...policyErrors, ...(text.includes('tokenSha256') ? [] : manifestErrors(document))];
}

/** Returns the schema violations of each manifest, values file and `--set` command in a page. */
function exampleErrors(page: string): string[][] {
  return codeBlocks(page).flatMap(({ language, commands }) => {
    const yaml = language === 'yaml' ? commands : /<<'?YAML'?\n(.*?)^YAML$/ms.exec(commands)?.[1];
    if (yaml !== undefined) return [documentErrors(yaml)];
    return commands.includes('--set ') ? [helmValuesErrors(valuesOfOptions(commands))] : [];
  });
}

describe.each([
  'authentication',
  'customize-pods',
  'install-on-kubernetes',
  'production-checklist',
  'scaling',
  'tls',
  'upgrade-and-rollback',
])('the examples in %s.md', (name) => {
  it('the examples in the Kubernetes guides match the CRDs and the Helm values schema', () => {
    expect(exampleErrors(guide(name)).flat()).toEqual([]);
  });

  it('the validation of the examples in the Kubernetes guides detects a misspelled field', () => {
    const misspelled = guide(name).replaceAll(/(?<=--set '?)\w+|\b(?:verbs|workers)(?=:)/g, 'typo');
    expect(exampleErrors(misspelled).flat()).not.toEqual([]);
  });
});

itWith('bash')('the local key rotation adds a new key, then removes the old one', () => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'kvorum-rotation-'));
  try {
    const file = path.join(cwd, 'kvorum-data/cluster.key');
    const oldKey = `${'a'.repeat(64)}\n`;
    mkdirSync(path.dirname(file));
    writeFileSync(file, oldKey);
    const [both, last] = shellBlocks(guide('tls'))
      .filter(({ commands }) => commands.includes('cluster.key'))
      .map(({ commands }) => {
        execFileSync('bash', ['-ec', commands], { cwd });
        return readFileSync(file, 'utf8');
      });
    expect(last).toMatch(/^[0-9a-f]{64}\n$/);
    expect(both).toBe(`${last}${oldKey}`);
  } finally {
    rmSync(cwd, { recursive: true });
  }
});

it.each([
  'plans/status-conditions',
  'access/access-status',
  'backups/backup-objects',
  'backups/plan-backups',
  'restores/restore-objects',
])('the reference lists every phase, condition and reason in %s.ts', (file) => {
  const page = readRepositoryFile('docs/reference/custom-resources.md');
  const source = readRepositoryFile(`operator/kubernetes/${file}.ts`);
  // Capitalized string literals, and the capitalized keys of tables such as the one of condition types.
  const pattern = /(?<=')(?!True|False|Kvorum)[A-Z][A-Za-z]+(?=')|(?<=^ +)[A-Z][A-Za-z]+(?=:)/gm;
  const names = source.match(pattern) ?? [];
  expect(names.length).toBeGreaterThan(0);
  expect(names.filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});
