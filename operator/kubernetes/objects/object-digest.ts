/**
 * Records a digest of an object's desired state in an annotation on the object. The digest shows whether the
 * object reflects the current spec, although the API server adds defaults to it, and after operator restarts.
 */
import { createHash } from 'node:crypto';
import type { ApiObject } from '../api/api-objects.js';

const digestAnnotation = 'kvorum.dev/desired-digest';

/** Returns a copy of `body` with the digest of its contents. */
export function withDigest<T extends ApiObject>(body: T): T {
  const digest = createHash('sha256').update(JSON.stringify(body)).digest('hex').slice(0, 16);
  const annotations = { ...body.metadata?.annotations, [digestAnnotation]: digest };
  return { ...body, metadata: { ...body.metadata, annotations } };
}

/** Returns the digest that {@link withDigest} stored in the object, or '' if there is none. */
export function digestOf({ metadata }: ApiObject): string {
  return metadata?.annotations?.[digestAnnotation] ?? '';
}
