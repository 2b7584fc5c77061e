/** Validates documented manifests and Helm values against the CRDs and the values schema of the chart. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { readRepositoryFile, repositoryRoot } from './code-blocks.js';

export type Fields = Record<string, unknown>;

interface Crd {
  spec: { names: { kind: string }; versions: { schema: { openAPIV3Schema: object } }[] };
}

const crdDirectory = 'charts/kvorum/crds';
const crds = readdirSync(path.join(repositoryRoot, crdDirectory)).map(
  (file) => parse(readRepositoryFile(`${crdDirectory}/${file}`)) as Crd,
);
const valuesSchema = JSON.parse(readRepositoryFile('charts/kvorum/values.schema.json')) as object;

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

/** Returns the schema violations of a custom resource. */
export function manifestErrors(manifest: Fields): string[] {
  const crd = crds.find(({ spec }) => spec.names.kind === manifest.kind);
  const schema = crd?.spec.versions[0]?.schema.openAPIV3Schema;
  if (schema === undefined || manifest.apiVersion !== 'kvorum.dev/v1alpha1')
    return ['unknown kind or version'];
  return schemaErrors(strictSchema(schema), manifest);
}

function merged(base: unknown, changes: unknown): unknown {
  const isMap = (value: unknown): value is Fields =>
    typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isMap(base) || !isMap(changes)) return changes;
  const entries = Object.entries(changes).map(([name, value]) => [name, merged(base[name], value)]);
  return { ...base, ...Object.fromEntries(entries) };
}

/** Returns the schema violations of Helm values, after merging them into the chart's defaults. */
export function helmValuesErrors(values: Fields): string[] {
  return schemaErrors(valuesSchema, merged(parse(readRepositoryFile('charts/kvorum/values.yaml')), values));
}

/** Converts the text of a `--set` value as Helm does. */
function optionValue(text: string): unknown {
  if (text.startsWith('{')) return text.slice(1, -1).split(',');
  return /^(?:\d+|true|false|null)$/.test(text) ? JSON.parse(text) : text;
}

/** Returns the values that the `--set` options of a Helm command specify. */
export function valuesOfOptions(command: string): Fields {
  const assignments = [...command.matchAll(/--set '?([\w.]+)=([^\s']+)/g)].map(([, name = '', value = '']) =>
    name.split('.').reduceRight((inner, field) => ({ [field]: inner }), optionValue(value)),
  );
  return assignments.reduce(merged, {}) as Fields;
}
