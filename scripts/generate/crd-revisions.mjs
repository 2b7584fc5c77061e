// Increases the schema revision of each CRD in charts/kvorum/crds whose spec no longer matches its digest.
// Operators apply only a higher revision, so a change without one would never reach existing clusters.
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';

const directory = 'charts/kvorum/crds';

/** Returns the text of each CRD with an up-to-date revision, by path relative to `root`. */
export function revisedDefinitions(root) {
  const names = readdirSync(path.join(root, directory)).map((name) => `${directory}/${name}`);
  return new Map(names.map((name) => [name, revised(readFileSync(path.join(root, name), 'utf8'))]));
}

function revised(text) {
  const { annotations } = parse(text).metadata;
  if (annotations['kvorum.dev/schema-digest'] === digestOf(text)) return text;
  const previous = Number(annotations['kvorum.dev/schema-revision']);
  const next = previous + 1;
  // Only KvorumCluster has markers. Earlier ones stay, because older operators write them.
  const lastMarker = new RegExp(`^( +)revision${previous}:.*\\n`, 'm');
  const increased = text
    .replace(/(kvorum\.dev\/schema-revision: ).*/, `$1'${next}'`)
    .replace(/(title: .* revision )\d+$/m, `$1${next}`)
    .replace(lastMarker, `$&$1revision${next}: { type: boolean }\n`);
  return increased.replace(/(kvorum\.dev\/schema-digest: ).*/, `$1'${digestOf(increased)}'`);
}

function digestOf(text) {
  return createHash('sha256')
    .update(JSON.stringify(parse(text).spec))
    .digest('hex')
    .slice(0, 16);
}
