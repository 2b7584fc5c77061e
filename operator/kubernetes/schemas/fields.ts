/**
 * Field schemas that several custom resources share.
 *
 * The CRDs and the Helm values schema are generated from the schemas in this directory. Keywords passed to
 * `meta()`, such as CEL rules, are copied into the CRD and enforced only by the API server.
 */
import { z } from 'zod';

/** Returns schema metadata with CEL validation rules, each given as `[rule, message]`. */
export function celRules(...rules: [rule: string, message: string][]): Record<string, unknown> {
  return { 'x-kubernetes-validations': rules.map(([rule, message]) => ({ rule, message })) };
}

export const objectNameSchema = z.string().max(253);
export const countFieldSchema = z.int().min(0);

export const observedGenerationSchema = countFieldSchema.describe(
  'The metadata.generation that this status reflects.',
);

export const clusterName = z.string().max(40).describe('Name of the KvorumCluster in the same namespace.');

export const timestampFieldSchema = z
  .string()
  .max(40)
  .refine((text) => !Number.isNaN(Date.parse(text)), 'expected a time such as 2026-12-18T14:03:00Z')
  .meta({ format: 'date-time' });

export const decryptionKeySchema = z.object({
  secretName: objectNameSchema.describe('Name of a Secret that contains the age private key, under any key.'),
});

export const conditions = z
  .array(
    z.object({
      type: z.string().describe('The aspect of the object that the condition describes, such as Ready.'),
      status: z
        .string()
        .meta({ description: 'Whether the condition is met.', enum: ['True', 'False', 'Unknown'] }),
      reason: z.string().describe('The cause of the status, as one CamelCase word.'),
      message: z.string().describe('Human-readable details.'),
      observedGeneration: observedGenerationSchema.optional(),
      lastTransitionTime: z
        .string()
        .meta({ description: 'When the status last changed.', format: 'date-time' }),
    }),
  )
  .describe('Standard Kubernetes status conditions.')
  .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['type'] });

/**
 * The status message of an object until an operator replaces it. The CRD supplies it as a default, because no
 * operator handles an object that names the wrong cluster or is in the wrong namespace.
 */
export const unservedMessage =
  'No operator has processed this object. Check that spec.cluster names a running KvorumCluster in the same namespace.';

/** Returns the `Ready` condition of an object that no operator has processed. */
export function pendingCondition(message: string) {
  const lastTransitionTime = '1970-01-01T00:00:00Z';
  return { type: 'Ready', status: 'Unknown', reason: 'Pending', message, lastTransitionTime };
}
