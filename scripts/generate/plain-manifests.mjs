// Generates manifests/kvorum.yaml, the Helm chart rendered with default values, for installation with
// kubectl.
import { spawnSync } from 'node:child_process';
import path from 'node:path';

const introduction = `# Kvorum without Helm: what the chart makes for a release 'kv' in namespace 'default'.
# Made by \`npm run generate\`.
#   kubectl apply --server-side -f manifests/kvorum.yaml
# The definition of KvorumCluster comes first; where it is new, apply the file a second time.
`;

/**
 * Returns the manifest text, or undefined if Helm is not installed. `KVORUM_HELM` overrides the Helm path.
 */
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
    // Sort for stable output, because Helm's ordering of kinds differs between versions.
    .sort();
  const documents = [...definitions.map((text) => text.trim()), ...objects];
  return introduction + documents.map((document) => `---\n${withoutHelm(document)}\n`).join('');
}

/** Removes Helm's labels, because these objects are not managed by Helm. */
function withoutHelm(document) {
  return document
    .split('\n')
    .filter((line) => !/^\s*(app\.kubernetes\.io\/managed-by: Helm|helm\.sh\/chart: .*)$/.test(line))
    .join('\n');
}
