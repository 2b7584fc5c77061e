// manifests/kvorum.yaml: what the chart makes with its defaults, for those who use kubectl alone.
import { spawnSync } from 'node:child_process';
import path from 'node:path';

const introduction = `# Kvorum without Helm: what the chart makes for a release 'kv' in namespace 'default'.
# Made by \`npm run generate\`.
#   kubectl apply --server-side -f manifests/kvorum.yaml
# The definition of KvorumCluster comes first; where it is new, apply the file a second time.
`;

/** The file's text; undefined where there is no Helm, which KVORUM_HELM names if it is not on the PATH. */
export function plainManifests(root, definitions) {
  const chart = path.join(root, 'charts', 'kvorum');
  const helm = process.env.KVORUM_HELM || 'helm';
  const commandArguments = ['template', 'kv', chart, '--namespace', 'default', '--no-hooks', '--skip-tests'];
  const { status, stdout, stderr, error } = spawnSync(helm, commandArguments, { encoding: 'utf8' });
  if (error?.code === 'ENOENT' && !process.env.KVORUM_HELM) return undefined;
  if (status !== 0) throw new Error(`${helm} template failed: ${error?.message ?? stderr}`);
  const objects = stdout
    .split(/^---$/m)
    .map((document) => document.trim())
    .filter((document) => /^kind:/m.test(document))
    // Helm orders by kind, and which kind comes first has changed between its versions.
    .sort();
  const documents = [...definitions.map((text) => text.trim()), ...objects];
  return introduction + documents.map((document) => `---\n${withoutHelm(document)}\n`).join('');
}

/** These objects are not Helm's. */
function withoutHelm(document) {
  return document
    .split('\n')
    .filter((line) => !/^\s*(app\.kubernetes\.io\/managed-by: Helm|helm\.sh\/chart: .*)$/.test(line))
    .join('\n');
}
