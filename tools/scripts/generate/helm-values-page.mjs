// Generates docs/reference/helm-values.md from the comments in values.yaml and from the values schema.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { code, prose, table, typeText } from './schema-tables.mjs';

const introduction = `<!-- Generated from charts/kvorum/values.yaml by \`npm run generate\`. Do not edit. -->

# Helm values

These are the values of the chart in [charts/kvorum](../../charts/kvorum). See [Install on Kubernetes](../how-to/install-on-kubernetes.md).
A value of \`null\` selects the default that its description states, and unknown values are rejected.
\`global.imageRegistry\` replaces the registry of the image, and \`global.imagePullSecrets\` adds pull Secrets.

The fields of \`cluster.backup\`, \`cluster.restore\` and \`cluster.access\` are described in [Custom resources](custom-resources.md).`;

/** Returns the path and comment of each key. A key without a comment shares that of the preceding sibling. */
function keysOf(text) {
  const keys = [];
  let comment = [];
  for (const line of text.split('\n')) {
    const [, indent, name] = /^( *)(\w+):/.exec(line) ?? [];
    if (name !== undefined) {
      const parent = (keys.at(-1)?.names ?? []).slice(0, indent.length / 2);
      const sibling = keys.at(-1)?.names.length === parent.length + 1 ? keys.at(-1) : undefined;
      keys.push({ names: [...parent, name], comment: comment.join(' ') || (sibling?.comment ?? '') });
    }
    comment = /^ *#/.test(line) ? [...comment, line.replace(/^ *# */, '')] : [];
  }
  return keys;
}

/** Returns the text of the page. */
export function helmValuesPage(root) {
  const read = (name) => readFileSync(path.join(root, 'charts/kvorum', name), 'utf8');
  const text = read('values.yaml');
  const [defaults, schema, keys] = [parse(text), JSON.parse(read('values.schema.json')), keysOf(text)];
  const documented = keys.filter(({ comment }) => comment !== '');
  const under = ({ names }) =>
    documented.filter((key) => key.names.join('.').startsWith(`${names.join('.')}.`));
  const row = ({ names, comment }) => [
    code(names.join('.')),
    typeText(names.reduce((parent, name) => parent.properties[name], schema)),
    code(JSON.stringify(names.reduce((parent, name) => parent[name], defaults))),
    prose(comment),
  ];
  const head = ['Value', 'Type', 'Default', 'Description'];
  const topLevel = keys.filter(({ names }) => names.length === 1);
  const general = table(head, topLevel.filter((key) => under(key).length === 0).map(row));
  const sections = topLevel
    .filter((section) => under(section).length > 0)
    .flatMap((section) => {
      const rows = under(section).filter((key) => under(key).length === 0);
      return [`## ${section.names[0]}`, prose(section.comment), table(head, rows.map(row))];
    });
  return `${[introduction, general, ...sections].filter(Boolean).join('\n\n')}\n`;
}
