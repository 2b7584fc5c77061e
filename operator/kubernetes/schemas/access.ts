/**
 * Schema of the status of a KvorumAccess. The schema of its spec is in `platform/access`, because workers use
 * it too.
 */
import { z } from 'zod';
import { conditions, observedGenerationSchema } from './fields.js';

export const accessObjectStatus = z
  .object({
    observedGeneration: observedGenerationSchema,
    enforcedBy: z.string().describe('Workers that enforce this object, out of all workers.'),
    conditions,
  })
  .partial();
