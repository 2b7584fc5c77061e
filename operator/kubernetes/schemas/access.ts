/**
 * Schema of the `status` of the KvorumAccess custom resource, which grants permissions to clients. The schema
 * of the `spec` is in `platform/access`, because the workers also use it.
 */
import { z } from 'zod';
import { conditions, observedGenerationSchema, pendingCondition, unservedMessage } from './fields.js';

export const accessObjectStatus = z
  .object({
    observedGeneration: observedGenerationSchema,
    enforcedBy: z.string().describe('Workers that enforce this object, out of all workers.'),
    conditions,
  })
  .partial()
  .meta({ default: { conditions: [pendingCondition(unservedMessage)] } });
