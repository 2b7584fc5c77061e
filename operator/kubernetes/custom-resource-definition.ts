/**
 * Reads, compares and applies the CustomResourceDefinitions (CRDs). All Kvorum installations in a Kubernetes
 * cluster share them, so each CRD has a schema revision, and an operator applies only a higher revision.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { describeApiFailure, serverSideApplyRequest, type ApiTransport } from './api/api-transport.js';
import { nameOf, type ApiObject } from './api/api-objects.js';
import { crdPath, kvorumGroup } from './api/resource-paths.js';
import { asObject, asArray } from './objects/untrusted-fields.js';

export const customResources = [
  'kvorumclusters',
  'kvorumaccesses',
  'kvorumbackups',
  'kvorumbackupschedules',
  'kvorumrestores',
] as const;

export type CustomResource = (typeof customResources)[number];
export type CrdSet = Readonly<Record<CustomResource, ApiObject>>;

/** Annotation on a CRD that contains its schema revision. */
export const revisionAnnotation = 'kvorum.dev/schema-revision';

/**
 * The field manager name with which the operator applies CRDs (server-side apply). It is deliberately the
 * same as Helm's. With a different name, the operator would own the CRD's fields, and Helm 4 would refuse to
 * install the chart because of the conflict.
 */
const definitionManager = 'helm';

const bundledFile = fileURLToPath(
  new URL('../../../charts/kvorum/crds/kvorumclusters.yaml', import.meta.url),
);

/**
 * Reads the CRD of KvorumCluster from `file`, and the other CRDs from the same directory.
 *
 * @param file - Defaults to the file that is shipped with this operator.
 * @throws If a file is missing, defines another resource or has no schema revision.
 */
export function readCrds(file = bundledFile): CrdSet {
  const entries = customResources.map((resource) => {
    const source = resource === 'kvorumclusters' ? file : path.join(path.dirname(file), `${resource}.yaml`);
    const definition: ApiObject = asObject(parse(readFileSync(source, 'utf8')));
    const name = `${resource}.${kvorumGroup}`;
    if (nameOf(definition) !== name) throw new Error(`${source} does not define ${name}`);
    if (crdRevision(definition) === 0) throw new Error(`${source} has no schema revision`);
    return [resource, definition];
  });
  return Object.fromEntries(entries) as CrdSet;
}

/**
 * Returns the revision number of a Kvorum CRD's schema, or 0 if it has none. The number is stored twice, in
 * an annotation and in the schema's `title`, and the lower one is returned. The annotation alone is
 * unreliable, because a server-side apply can install an older schema and leave the newer annotation in
 * place.
 */
export function crdRevision(definition: ApiObject): number {
  const { title } = schemaOf(definition);
  const titled = typeof title === 'string' ? /revision (\d+)$/.exec(title)?.[1] : undefined;
  const revisions = [definition.metadata?.annotations?.[revisionAnnotation], titled];
  return Math.min(...revisions.map((text) => (typeof text === 'string' ? Number.parseInt(text) || 0 : 0)));
}

/**
 * Returns whether the `installed` CRD lacks a spec field that the `required` CRD defines, so that the API
 * server would remove that field from objects.
 */
export function crdDropsSpecFields(installed: ApiObject, required: ApiObject): boolean {
  const specOf = (definition: ApiObject) => asObject(schemaOf(definition).properties).spec;
  return lacksField(specOf(installed), specOf(required));
}

function lacksField(installed: unknown, required: unknown): boolean {
  if (required === undefined) return false;
  if (installed === undefined) return true;
  const [actual, expected] = [asObject(installed), asObject(required)];
  return (
    lacksField(actual.items, expected.items) ||
    Object.entries(asObject(expected.properties)).some(([name, schema]) =>
      lacksField(asObject(actual.properties)[name], schema),
    )
  );
}

function schemaOf(definition: ApiObject): Record<string, unknown> {
  const versions = asArray(asObject(asObject(definition).spec).versions).map(asObject);
  return asObject(asObject(versions.find(({ storage }) => storage === true)?.schema).openAPIV3Schema);
}

/**
 * Applies a CRD.
 *
 * @param resourceVersion - The version of the installed CRD that the caller compared. The request fails if
 * the CRD has changed since. Omit it to create the CRD.
 * @returns The reason for a failure, or null.
 */
export async function applyCrd(
  transport: ApiTransport,
  definition: ApiObject,
  resourceVersion?: string,
): Promise<string | null> {
  const metadata = { ...definition.metadata, ...(resourceVersion === undefined ? {} : { resourceVersion }) };
  const url = crdPath(nameOf(definition));
  const response = await transport.request(
    serverSideApplyRequest(url, { ...definition, metadata }, definitionManager),
  );
  return response.type === 'done' ? null : describeApiFailure(response);
}
