// Generates docs/reference/custom-resources.md from the CRDs.
import { parse } from 'yaml';
import { statusSections } from './resource-status.mjs';
import { code, prose, table, typeText } from './schema-tables.mjs';

const introduction = `<!-- Generated from the CRDs by \`npm run generate\`. Do not edit. -->

# Custom resources

All resources are namespaced and have \`apiVersion: kvorum.dev/v1alpha1\`. \`kubectl explain kvorumcluster.spec\` shows the same descriptions.
The Helm chart creates the \`KvorumCluster\` from its [values](helm-values.md).`;

/** Fields that are bookkeeping of the operator, or that have their own section. */
const omitted = ['status.schema', 'status.conditions'];

/** Returns the fields of an object schema and of all objects in it, parents first. */
function fieldsOf(parent, parentPath) {
  return Object.entries(parent.properties ?? {}).flatMap(([name, schema]) => {
    const path = `${parentPath}.${name}`;
    if (omitted.includes(path)) return [];
    const children = schema.items ? fieldsOf(schema.items, `${path}[]`) : fieldsOf(schema, path);
    return [{ path, schema, isRequired: parent.required?.includes(name) }, ...children];
  });
}

function defaultText({ schema, isRequired }) {
  if (isRequired) return 'required';
  return schema.default === undefined || schema.properties ? '' : code(schema.default);
}

function resourceSection({ names, versions: [version] }) {
  const { description, properties } = version.schema.openAPIV3Schema;
  const spec = fieldsOf(properties.spec, 'spec');
  const rules = [properties.spec, ...spec.map(({ schema }) => schema.items ?? schema)]
    .flatMap((schema) => schema['x-kubernetes-validations'] ?? [])
    .map(({ message }) => `- ${prose(message)}.`);
  const row = (field, ...cells) => [
    code(field.path),
    typeText(field.schema),
    ...cells,
    prose(field.schema.description),
  ];
  return [
    `## ${names.kind}`,
    `${description} Short name: ${code(names.shortNames[0])}.`,
    table(
      ['Field', 'Type', 'Default', 'Description'],
      spec.map((field) => row(field, defaultText(field))),
    ),
    ...(rules.length === 0 ? [] : ['Validation rules:', rules.join('\n')]),
    table(
      ['Status field', 'Type', 'Description'],
      fieldsOf(properties.status, 'status').map((field) => row(field)),
    ),
  ];
}

/** Returns the page, given the text of each CRD. */
export function customResourcesPage(definitions) {
  const resources = definitions.map((text) => parse(text).spec);
  const parts = [resources.flatMap(resourceSection), statusSections];
  return `${[introduction, ...parts.flat()].join('\n\n')}\n`;
}
