/**
 * Scenarios: every manifest and every block of Helm values in the documentation and the examples, on a default
 * installation. New blocks and files are found automatically.
 */
import { readdirSync } from 'node:fs';
import { parse, parseAllDocuments } from 'yaml';
import { generateAgeKeyPair } from '../../../platform/age-encryption.js';
import { withValues } from '../../support/backup-guide.js';
import { codeBlocks, readRepositoryFile, sectionCommands } from '../../support/code-blocks.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { repositoryFiles } from '../../support/scripts.js';
import { run, waitFor } from '../commands.js';
import { DefaultInstallation, stepTimeoutMs } from '../default-installation.js';
import type { Row, Trial } from '../trial.js';

interface Document {
  /** The file and line, for messages. */
  source: string;
  content: { apiVersion?: string; kind?: string };
}

/** The condition that shows that an object works. Backups and restores run in `backup-procedures`. */
const conditions: Record<string, string | undefined> = {
  KvorumAccess: 'Ready',
  Pod: 'Ready',
  Deployment: 'Available',
};

/** Returns the YAML documents in the code blocks and here-documents of all pages. */
function documentedYaml(recipient: string): Document[] {
  const pages = repositoryFiles('.').filter((file) => file.endsWith('.md'));
  return pages.flatMap((page) =>
    codeBlocks(readRepositoryFile(page)).flatMap(({ line, language, commands }) => {
      const inline = [...commands.matchAll(/<<'?(YAML|EOF)'?\n(.*?)\n *\1$/gms)].map(
        ([, , text = '']) => text,
      );
      return (language === 'yaml' ? [commands] : inline)
        .flatMap((text) => [...parseAllDocuments(withValues(text, { recipient }))])
        .map((document) => ({ source: `${page}:${line}`, content: document.toJS() as Document['content'] }));
    }),
  );
}

export function documentedManifests(trial: Trial): Promise<void> {
  return DefaultInstallation.use(trial, async (own) => {
    if (!(await own.step('default installation', () => own.install()))) return;
    await run('kubectl', ['create', 'namespace', own.shop.namespace]);
    await own.step('documented manifests and values', (row) => applyDocuments(own, row));
    await own.step('configuration reload example', () => runSidecar(own));
    await own.step('caNamespaces and a restricted namespace', () => useRestrictedNamespace(own));
    // In this order, each example is a permitted change of the previous one.
    const rank = (file: string) => ['three-zones.yaml', 'five-copies.yaml', 'small.yaml'].indexOf(file);
    for (const file of readdirSync('manifests/examples').sort((a, b) => rank(a) - rank(b))) {
      await own.step(`manifests/examples/${file}`, async () => {
        await own.kubernetes.kubectl(['apply', '--filename', `manifests/examples/${file}`]);
        await own.kubernetes.waitUntilSettled(stepTimeoutMs);
      });
    }
  });
}

async function applyDocuments(own: DefaultInstallation, row: Row): Promise<void> {
  const defaults = parse(readRepositoryFile('charts/kvorum/values.yaml')) as object;
  const documents = documentedYaml((await generateAgeKeyPair()).recipient);
  const counts = { manifests: 0, values: 0 };
  for (const { source, content } of documents) {
    const input = JSON.stringify(content).replaceAll('"shop"', `"${own.shop.namespace}"`);
    const isValues = Object.keys(content).every((name) => name in defaults);
    if (content.kind === undefined && !isValues) {
      row.remarks.push(`${source} is neither a manifest nor Helm values`);
      continue;
    }
    counts[isValues ? 'values' : 'manifests'] += 1;
    await (isValues ? validateValues(own, input) : createAndDelete(own, content.kind ?? '', input)).catch(
      (error: unknown) => row.problems.push(`${source}: ${String(error)}`),
    );
  }
  if (counts.manifests === 0 || counts.values === 0) row.problems.push('the documents were not found');
  row.remarks.push(`${counts.manifests} manifests, ${counts.values} blocks of values`);
}

/** Values can name buckets and StorageClasses that do not exist here, so the API server only validates them. */
async function validateValues({ kubernetes }: DefaultInstallation, input: string): Promise<void> {
  const template = [
    'template',
    'other',
    'charts/kvorum',
    '--namespace',
    kubernetes.namespace,
    '--skip-tests',
    '--values=-',
  ];
  const manifest = await run(helmProgram, template, { input });
  await run('kubectl', ['create', '--dry-run=server', '--filename=-'], { input: manifest });
}

async function createAndDelete(
  { kubernetes }: DefaultInstallation,
  kind: string,
  input: string,
): Promise<void> {
  const name = (await kubernetes.kubectl(['create', '--output=name', '--filename=-'], { input })).trim();
  try {
    const condition = conditions[kind];
    if (condition !== undefined)
      await kubernetes.kubectl(['wait', name, `--for=condition=${condition}`, '--timeout=60s']);
  } finally {
    await kubernetes.kubectl(['delete', name, '--wait=false']);
  }
}

async function runSidecar(own: DefaultInstallation): Promise<void> {
  await own.shell(sectionCommands('client/examples/README.md', 'Configuration reload in a pod').join('\n'));
  await waitFor('the new value', 60_000, async () => {
    const log = await own.kubernetes.kubectl(['logs', 'config-reload', '--container', 'program']);
    return log.includes('hello again') ? true : undefined;
  });
  await own.kubernetes.deletePod('config-reload');
}

async function useRestrictedNamespace(own: DefaultInstallation): Promise<void> {
  const { kubernetes, shop } = own;
  await run('kubectl', [
    'label',
    'namespace',
    shop.namespace,
    'pod-security.kubernetes.io/enforce=restricted',
  ]);
  await own.install(['--set', `cluster.clients.caNamespaces={${shop.namespace}}`]);
  await own.shell(`kubectl kvorum connect ${shop.namespace}/reader --prefix '' --read-only | kubectl apply -f -
    kubectl -n ${shop.namespace} rollout status deployment/reader --timeout=2m
    kubectl -n ${shop.namespace} delete deployment/reader`);
  const read = ['get', 'configmap', 'kv-ca', '--output=jsonpath={.data}'];
  const original = await kubernetes.kubectl(read);
  await waitFor('the copy of the CA', 60_000, async () =>
    (await shop.kubectl(read)) === original ? true : undefined,
  );
}
